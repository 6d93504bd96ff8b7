// @ts-check
// The panes of the viewer, with marks on what has changed.

/** The address belongs to the frame, so fields have no links. */
const linkTo = () => undefined;

/**
 * @typedef {object} View What `render/playground/mod.rs` answers to `view`.
 * @property {string} title
 * @property {string} data
 * @property {string} explanations
 * @property {string} words
 * @property {number[]} changed The lines that the last edit has changed.
 * @property {string[]} problems
 * @property {string | null} hint
 * @property {string | null} help The bytes to write.
 * @property {boolean} hasRepair
 * @property {number | null} firstProblem The offset of the first of the problems.
 * @property {boolean} hasSecrets
 * @property {number | null} version
 * @property {number[]} versions
 * @property {{kind: "solved" | "malformed" | "other" | "changed" | "open", path?: string} | null} verdict
 */

class MarkedPanes extends Panes {
  /**
   * @param {View} view
   * @param {[number, number] | undefined} typed The changed bytes, if they are not those of the changed lines.
   * @param {MarkedPanes | undefined} before The panes that these replace.
   */
  constructor(view, typed, before) {
    // @ts-ignore: the viewer has no types.
    words.splice(0, words.length, ...JSON.parse(view.words));
    super(new Message({}, [view.data, view.explanations]), { isAnnotated: before?.tree.isAnnotated, Bytes: AppendingGrid });
    /** @type {any} */ this.message;
    /** @type {any} */ this.tree;
    /** @type {any} */ this.grid;
    const { grid, tree, message } = this;
    const isChanged = new Uint8Array(message.size);
    for (const [start, end] of typed ? [typed] : view.changed.map((line) => message.range(line))) isChanged.fill(1, start, end);

    grid.rows.build = (/** @type {number} */ index) => {
      const row = grid.row(index);
      for (const cell of row.children) cell.classList.toggle("changed", isChanged[cell.position] === 1);
      return row;
    };
    const selectByte = grid.onselect;
    grid.onselect = (/** @type {number} */ position) => {
      if (!grid.isAtEnd) return selectByte(position);
      this.select(-1);
      // Selecting no field has moved the cursor.
      grid.cursor = position;
      this.onselect?.();
    };
    const changed = new Set(view.changed), line = tree.line.bind(tree);
    tree.line = (/** @type {number} */ index) => {
      const made = line(index);
      made.classList.toggle("changed", changed.has(index));
      return made;
    };
    tree.build();
  }

  /** The path of the selected field; `undefined` for none and for a diagnostic. */
  get path() {
    return this.selected >= 0 && this.message.kind(this.selected) <= PART ? this.message.path(this.selected) : undefined;
  }

  /**
   * Takes the place of other panes, with their folds, scroll positions and focus.
   * @param {MarkedPanes} before
   * @param {string[]} folded The paths of the folded lines.
   */
  succeed(before, folded) {
    const parts = /** @type {const} */ (["tree", "grid"]);
    const tops = parts.map((part) => before[part].element.scrollTop);
    const focused = parts.find((part) => before[part].element === document.activeElement);
    before.tree.observer.disconnect();
    before.element.replaceWith(this.element);
    for (const path of folded) {
      const index = this.lineAt(path);
      if (index >= 0) this.tree.fold(index, true);
    }
    this.grid.rows.measure();
    parts.forEach((part, index) => { this[part].element.scrollTop = tops[index]; });
    if (focused) this[focused].element.focus({ preventScroll: true });
  }

  /** @param {string} path */
  lineAt(path) {
    return this.message.lines.findIndex((/** @type {unknown} */ _, /** @type {number} */ index) => this.message.path(index) === path);
  }
}
