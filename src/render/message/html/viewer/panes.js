// The panes of one message: its object tree, its bytes, and the panel. Each follows the others.

class Panes {
  /** Called when a field is selected. */
  onselect;

  /** `searchKey` is the key that the page has for the search in the tree, if it has one. `Bytes` is a kind of `Grid`. */
  constructor(message, { isAnnotated = false, isFolded = false, searchKey, Bytes = Grid } = {}) {
    Object.assign(this, { message, selected: -1 });
    this.grid = new Bytes(message, {
      onpoint: (position) => {
        const index = message.owners[position] ?? -1;
        this.point(index);
        // A selected field stays in view. The panel names the field below the pointer.
        if (index >= 0 && this.selected < 0) this.tree.reveal(index);
      },
      onselect: (position) => { if (message.owners[position] >= 0) this.select(message.owners[position]); },
      onenter: () => this.tree.element.focus(),
    });
    this.tree = new Tree(message, {
      onpoint: (index) => {
        this.point(index);
        this.grid.reveal(this.range(index < 0 ? this.selected : index));
      },
      onselect: (index) => this.selectLine(index),
      onenter: () => this.grid.element.focus(),
      isAnnotated,
      isFolded,
    });
    this.panel = new Panel(message);
    this.search = this.searchField(searchKey);
    const size = counted(message.spaces[0].bytes.length, "byte");
    this.element = element(`div.panes${isAnnotated ? ".annotated" : ""}`, {},
      element("div.pane.fields", {},
        element("div.bar", {}, element("h3", {}, "object tree"), this.annotateButton(), this.search), this.tree.element),
      element("div.pane.dump", {}, element("h3", {}, `byte layout (${size}, ${COLUMNS} bytes per row)`),
        this.grid.element, this.panel.element));
  }

  range(index) { return index < 0 ? [0, 0] : this.message.range(index); }

  /** Shows a field without selecting it. */
  point(index) {
    this.grid.light(this.range(index));
    this.tree.light(index);
    this.panel.show(index < 0 ? this.selected : index);
  }

  select(index) {
    this.selected = index;
    this.grid.select(this.range(index));
    // In a narrow window, the panel takes room from the tree.
    this.panel.show(index);
    this.tree.select(index);
    this.onselect?.();
  }

  /** Selects a field, and brings its bytes into view. */
  selectLine(index) {
    this.select(index);
    this.grid.reveal(this.range(index));
  }

  /** Brings the selected field and its bytes back into view, after the panes have changed their size. */
  revealSelected() {
    if (this.selected < 0) return;
    this.tree.reveal(this.selected);
    this.grid.reveal(this.range(this.selected));
  }

  /** Selects the field with the first wrong or repaired byte, and scrolls to that. Returns whether there is one. */
  selectMark() {
    const { firstMark, owners } = this.message;
    if (!(owners[firstMark] >= 0)) return false;
    this.selectLine(owners[firstMark]);
    this.grid.reveal([firstMark, firstMark + 1]);
    return true;
  }

  /** Makes the elements that are out of view, since paper has no scroll bars. */
  fill() {
    this.grid.rows.render(true);
    this.tree.groups.forEach((group) => this.tree.fill(group));
  }

  searchField(key) {
    const placeholder = key ? `search (${key})` : "search";
    const search = element("input", { type: "search", placeholder, "aria-label": "search in the object tree" });
    search.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" || !search.value) return;
      event.preventDefault();
      const text = search.value.toLowerCase(), count = this.message.lines.length;
      for (let step = 1; step <= count; step += 1) {
        const index = (Math.max(this.selected, 0) + (event.shiftKey ? count - step : step)) % count;
        const { message } = this;
        if (message.text(index).toLowerCase().includes(text) || message.has(index, text)) return this.selectLine(index);
      }
      search.setCustomValidity("not found");
      search.reportValidity();
    });
    search.addEventListener("input", () => search.setCustomValidity(""));
    return search;
  }

  annotateButton() {
    const { tree } = this;
    const button = element("button", { type: "button", "aria-pressed": String(tree.isAnnotated) }, "Bytes beside fields");
    button.addEventListener("click", () => {
      tree.isAnnotated = !tree.isAnnotated;
      button.setAttribute("aria-pressed", String(tree.isAnnotated));
      this.element.classList.toggle("annotated", tree.isAnnotated);
      tree.build();
      this.grid.rows.measure();
      this.revealSelected();
    });
    return button;
  }
}
