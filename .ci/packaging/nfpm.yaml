# The .deb and .rpm files. .ci/package runs nfpm in the directory with the contents of the archive.
name: kdissect
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: The kdissect developers
license: MIT OR Apache-2.0
description: |
  Dissector and hex annotator for the Apache Kafka wire protocol
  kdissect prints each field of a frame, a packet capture or a log segment with
  its type, value, offset and documentation, and finds the cause of incidents
  in captures.
deb:
  compression: xz
rpm:
  compression: xz
  # By default, it is the name of the machine.
  buildhost: localhost
contents:
  - { src: kdissect, dst: /usr/bin/kdissect }
  - { src: man/*.1, dst: /usr/share/man/man1/ }
  - { src: completions/kdissect.bash, dst: /usr/share/bash-completion/completions/kdissect }
  - { src: completions/kdissect.fish, dst: /usr/share/fish/vendor_completions.d/kdissect.fish }
  - { src: completions/_kdissect, dst: /usr/share/zsh/vendor-completions/_kdissect, packager: deb }
  - { src: completions/_kdissect, dst: /usr/share/zsh/site-functions/_kdissect, packager: rpm }
  # rpm removes only the directories that a package names.
  - { dst: /usr/share/doc/kdissect, type: dir }
  - { dst: /usr/share/licenses/kdissect, type: dir, packager: rpm }
  - { src: "*.md", dst: /usr/share/doc/kdissect/ }
  - { src: docs, dst: /usr/share/doc/kdissect/docs, type: tree }
  # Small images of Debian and Ubuntu drop all of /usr/share/doc but this file.
  - { src: ../copyright, dst: /usr/share/doc/kdissect/copyright, packager: deb }
  - { src: LICENSE-*, dst: /usr/share/licenses/kdissect/, packager: rpm }
