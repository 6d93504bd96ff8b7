// Elements, and lists of which only the rows in view have elements.

/** Makes an element such as `div.row`. Text is never parsed, so that nothing in a message can become markup. */
const element = (name, attributes = {}, ...children) => {
  const [tag, ...classes] = name.split(".");
  const made = document.createElement(tag);
  if (classes.length > 0) made.className = classes.join(" ");
  for (const [key, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== false) made.setAttribute(key, value === true ? "" : value);
  }
  made.append(...children.filter((child) => child !== undefined && child !== ""));
  return made;
};

/** `1 byte`, `2 bytes`. */
const counted = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;

/**
 * Calls `onpoint` with the index that `indexOf` gives for an event, or -1 when the pointer leaves. What scrolls under a
 * resting pointer is not pointed at, since that would scroll the other pane away from the selection.
 */
const trackPointer = (area, indexOf, onpoint) => {
  let pointed = -1;
  const point = (index) => {
    if (index !== pointed) onpoint(index);
    pointed = index;
  };
  area.addEventListener("pointermove", (event) => { if (event.pointerType !== "touch") point(indexOf(event)); });
  area.addEventListener("pointerleave", () => point(-1));
};

/** The most rows that are printed. */
const MOST_PRINTED = 4096;

/** Rows of equal height in an element that scrolls. */
class Rows {
  /** `build` makes the element of a row, `count` is how many there are. */
  constructor(scroller, count, build) {
    Object.assign(this, { scroller, count, build, made: new Map(), height: 0 });
    this.body = element("div.rows", { role: "rowgroup" });
    scroller.append(this.body);
    scroller.addEventListener("scroll", () => this.render(), { passive: true });
    new ResizeObserver(() => this.measure()).observe(scroller);
  }

  /** Makes all rows anew. */
  reset(count = this.count) {
    this.count = count;
    this.made.clear();
    this.measure();
  }

  measure() {
    if (this.count === 0) this.body.replaceChildren();
    else if (this.made.size === 0) this.make(0, 1);
    const [row] = this.body.children;
    this.height = row?.getBoundingClientRect().height || this.height || 22;
    // The browser rounds the height. Rows that are placed by the unrounded one would drift from where `reveal` scrolls.
    this.body.style.setProperty("--measured", `${this.height}px`);
    this.body.style.height = `${this.height * this.count}px`;
    this.render();
  }

  /** The height of what stays above the rows. */
  get head() { return this.body.offsetTop; }

  render(all = false) {
    if (this.height === 0) return;
    const shown = Math.ceil(this.scroller.clientHeight / this.height);
    const first = all ? 0 : Math.max(0, Math.floor(this.scroller.scrollTop / this.height) - 4);
    const end = Math.min(this.count, all ? MOST_PRINTED : first + shown + 8);
    this.scroller.dataset.limit = all && end < this.count ? `Only the first ${end} of ${this.count} rows are printed.` : "";
    // Rows can depend on which others are in view.
    const top = all ? 0 : Math.floor(this.scroller.scrollTop / this.height);
    if (this.onview?.(top, all ? end : top + shown)) this.made.clear();
    this.make(first, end);
  }

  make(first, end) {
    const rows = [];
    let isNew = this.body.childElementCount !== end - first;
    for (let index = first; index < end; index += 1) {
      let row = this.made.get(index);
      if (!row) {
        row = this.build(index);
        row.style.top = `calc(${index} * var(--measured))`;
        this.made.set(index, row);
        isNew = true;
      }
      rows.push(row);
    }
    for (const index of this.made.keys()) if (index < first || index >= end) this.made.delete(index);
    if (isNew) {
      this.body.replaceChildren(...rows);
      this.onchange?.();
    }
  }

  /** Scrolls to a row, if it is not in view. */
  reveal(index) {
    const top = index * this.height, room = this.scroller.clientHeight - this.head;
    if (top < this.scroller.scrollTop) this.scroller.scrollTop = top;
    else if (top + this.height > this.scroller.scrollTop + room) {
      this.scroller.scrollTop = top + this.height - room;
    }
    this.render();
  }
}
