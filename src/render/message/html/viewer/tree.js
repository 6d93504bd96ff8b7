// The object tree: a line for each field, which can be folded.

/** Lines are made in groups, so that the browser can skip those that are not in view. */
const GROUP = 40;
/** Trees with more lines get the elements of a group when it comes near the view. */
const MANY = 3000;
/** The distance in pixels from which a line is far out of view. */
const FAR = 120;

class Tree {
  /** `onpoint` and `onselect` are called with the index of a line; -1 for none. `isFolded` folds the elements of arrays. */
  constructor(message, { onpoint, onselect, onenter, isAnnotated = false, isFolded = false }) {
    Object.assign(this, { message, onselect, onenter, isAnnotated, folded: new Set(), lit: -1, selected: -1, marked: {} });
    this.element = element("div.tree", { role: "tree", tabindex: 0, "aria-label": "object tree" });
    this.observer = new IntersectionObserver((seen) => {
      for (const { target, isIntersecting } of seen) if (isIntersecting) this.fill(target);
    }, { root: this.element, rootMargin: "600px" });
    const lineOf = ({ target }) => Number(target.closest?.(".line")?.id.split("-").at(-1) ?? -1);
    trackPointer(this.element, lineOf, onpoint);
    this.element.addEventListener("click", (event) => {
      const index = lineOf(event);
      if (index < 0 || event.target.closest("a")) return;
      if (event.target.closest(".fold")) this.fold(index);
      else onselect(index);
    });
    this.element.addEventListener("keydown", (event) => this.onkey(event));
    if (isFolded) {
      this.folded = new Set([...message.lines.keys()].filter((index) => message.isElement(index) && message.hasChildren(index)));
    }
    this.build();
  }

  /** Makes the groups for all lines that are not folded. */
  build() {
    this.shown = [];
    for (let index = 0; index < this.message.lines.length;) {
      this.shown.push(index);
      index = this.folded.has(index) ? this.message.ends[index] : index + 1;
    }
    this.observer.disconnect();
    this.groups = [];
    for (let at = 0; at < this.shown.length; at += GROUP) {
      const group = element("div.group", { role: "none" });
      group.lines = this.shown.slice(at, at + GROUP);
      group.style.containIntrinsicHeight = `auto ${group.lines.length * 1.4}rem`;
      this.groups.push(group);
      group.classList.toggle("lazy", this.shown.length > MANY);
      if (this.shown.length <= MANY) this.fill(group);
      else this.observer.observe(group);
    }
    this.element.replaceChildren(...this.groups);
    this.mark();
  }

  fill(group) {
    if (group.childElementCount > 0) return;
    group.append(...group.lines.map((index) => this.line(index)));
    this.observer.unobserve(group);
    this.mark();
  }

  line(index) {
    const { message } = this;
    const kind = message.kind(index), value = message.value(index), path = message.path(index);
    const depth = message.depth(index);
    const hasChildren = message.hasChildren(index);
    const made = element("div.line", {
      role: "treeitem", id: `${message.prefix}line-${index}`, "aria-level": depth + 1,
      "aria-expanded": hasChildren ? String(!this.folded.has(index)) : undefined,
    });
    made.style.setProperty("--depth", depth);
    if (message.marked.has(index)) made.classList.add(EMPHASES[message.marked.get(index)]);
    const hex = this.isAnnotated && message.hex(index, 16);
    if (hex) {
      made.append(element("code.beside", {}, element("span.location", {}, message.offset(message.positions[index]).replace("0x", "")),
        element(`span.${message.region(index)}`, {}, hex)));
    }
    const text = element("span.text");
    made.append(text);
    if (hasChildren) text.append(element("span.fold", { "aria-hidden": "true" }));
    if (kind > PART) {
      text.append(element(`span.${kind === ERROR ? "error" : "remark"}`, {}, value));
      return made;
    }
    const { key = "", errors = "" } = (this.folded.has(index) && message.labels.get(index)) || {};
    // The type only repeats the name of an element, and the key needs the room.
    const name = key ? message.name(index).split(" ")[0] : message.name(index);
    text.append(element("span.field", {}, element(`code.name.${message.region(index)}`, {}, name),
      value && " ", value && element("code.value", {}, `= ${key || value}`),
      errors && " ", errors && element("code.error", {}, errors), " ", element("code.location", {}, message.location(index))));
    if (message.label(index) && !this.folded.has(index)) text.append(" ", element("span.which", {}, message.label(index)));
    else if (message.doc(index)) text.append(" ", element("span.doc", {}, message.doc(index)));
    if (path) {
      const link = linkTo(message, path);
      text.append(element("a.link", { href: link, tabindex: -1, "aria-label": `Link to ${path}`, title: `Link to ${path}` }));
    }
    return made;
  }

  /** Marks the lines that are pointed at and selected. */
  mark() {
    for (const name of ["lit", "selected"]) {
      const line = document.getElementById(`${this.message.prefix}line-${this[name]}`);
      if (this.marked[name] === line) continue;
      this.marked[name]?.classList.remove(name);
      line?.classList.add(name);
      if (name === "selected") {
        this.marked[name]?.removeAttribute("aria-selected");
        line?.setAttribute("aria-selected", "true");
        if (line) this.element.setAttribute("aria-activedescendant", line.id);
        else this.element.removeAttribute("aria-activedescendant");
      }
      this.marked[name] = line;
    }
  }

  /** The line itself, or the outermost folded line around it. */
  shownFor(index) {
    let shown = index;
    for (let at = this.message.parents[index]; at >= 0; at = this.message.parents[at]) {
      if (this.folded.has(at)) shown = at;
    }
    return shown;
  }

  light(index) {
    this.lit = this.shownFor(index);
    this.mark();
  }

  /** Selects a line, and brings it into view. */
  select(index) {
    this.selected = index;
    let isFolded = false;
    for (let at = this.message.parents[index]; at >= 0; at = this.message.parents[at]) {
      isFolded = this.folded.delete(at) || isFolded;
    }
    if (isFolded) this.build();
    this.reveal(index);
  }

  /** Scrolls to a line, so that it is `place` pixels below the top if that is given. */
  reveal(wanted, place) {
    const index = this.shownFor(wanted);
    const group = this.groups.findLast(({ lines }) => lines[0] <= index);
    if (group) this.fill(group);
    this.mark();
    const line = document.getElementById(`${this.message.prefix}line-${index}`);
    if (!line) return;
    // The next line is moved to the edge, one that is far away to the middle.
    const box = line.getBoundingClientRect(), room = this.element.clientHeight;
    const top = box.top - this.element.getBoundingClientRect().top - this.element.clientTop;
    place ??= top > -FAR && top < room + FAR ? Math.max(0, Math.min(top, room - box.height)) : room / 2;
    this.element.scrollTop += top - place;
  }

  /** Folds or unfolds a line. */
  fold(index, fold = !this.folded.has(index)) {
    if (!this.message.hasChildren(index) || fold === this.folded.has(index)) return;
    if (fold) this.folded.add(index);
    else this.folded.delete(index);
    this.build();
  }

  onkey(event) {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const { message, selected } = this;
    const at = Math.max(0, this.shown.indexOf(selected));
    const move = (to) => this.onselect(this.shown[Math.max(0, Math.min(this.shown.length - 1, to))]);
    const isOpen = message.hasChildren(selected) && !this.folded.has(selected);
    const actions = {
      ArrowUp: () => move(at - 1),
      ArrowDown: () => move(at + 1),
      ArrowLeft: () => {
        if (isOpen) this.fold(selected, true);
        else if (message.parents[selected] >= 0) this.onselect(message.parents[selected]);
      },
      ArrowRight: () => { if (isOpen) move(at + 1); else this.fold(selected, false); },
      PageUp: () => move(at - 20),
      PageDown: () => move(at + 20),
      Home: () => move(0),
      End: () => move(this.shown.length - 1),
      Enter: () => this.fold(selected),
      " ": () => this.fold(selected),
      b: () => this.onenter(),
    };
    if (!Object.hasOwn(actions, event.key)) return;
    actions[event.key]();
    event.preventDefault();
  }
}
