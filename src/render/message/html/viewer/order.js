// The order of the list, which the headings of some columns change.

/** What each of these columns compares. A time is a number of seconds, or a text that sorts as it is. */
const SORT_VALUES = {
  number: ({ number }) => number,
  time: ({ time }) => (Number.isNaN(Number(time)) ? time : Number(time)),
  size: ({ size }) => size,
  latency: ({ latency }) => latency?.[0],
};

class Order {
  /** `onchange` is called after a click on a heading. */
  constructor(onchange) {
    Object.assign(this, { onchange, key: "number", isDescending: false });
  }

  /** The order as the address has it, such as `-size`. Empty for that of the capture. */
  get text() { return this.key === "number" && !this.isDescending ? "" : `${this.isDescending ? "-" : ""}${this.key}`; }

  set text(text) {
    const key = text.replace(/^-/, ""), isKnown = Object.hasOwn(SORT_VALUES, key);
    this.key = isKnown ? key : "number";
    this.isDescending = isKnown && key !== text;
  }

  /** The entries in this order. Those without a value come last, and remarks are among them. */
  apply(entries) {
    if (this.key === "number" && !this.isDescending) return entries;
    const value = SORT_VALUES[this.key], sign = this.isDescending ? -1 : 1;
    const valued = entries.map((entry) => [value(entry), entry]);
    valued.sort(([a], [b]) => (a === undefined) - (b === undefined) || sign * ((a > b) - (a < b)));
    return valued.map(([, entry]) => entry);
  }

  /** Makes the text of a column's heading a button, if the column can sort. Returns the heading. */
  attach(heading, key) {
    if (!(key in SORT_VALUES)) return heading;
    if (key === this.key) heading.setAttribute("aria-sort", this.isDescending ? "descending" : "ascending");
    const button = element("button", { type: "button", title: `Sort by ${key}` }, ...heading.childNodes);
    button.addEventListener("click", () => {
      // People look for the largest and the slowest.
      this.isDescending = key === this.key ? !this.isDescending : key === "size" || key === "latency";
      this.key = key;
      this.onchange();
    });
    heading.append(button);
    return heading;
  }
}
