name: Weekly

on:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  exhaustive:
    name: ${{ matrix.steps }}, with all cases of the long sweeps
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        steps: [test ignored, long library slow fuzz, long secrets]
    steps:
      - uses: actions/checkout@v6
      - uses: Swatinem/rust-cache@v2
      - run: KDISSECT_EXHAUSTIVE=1 .ci/run ${{ matrix.steps }}
