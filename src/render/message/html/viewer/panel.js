// The panel for one field: its path, its bits, and how the value follows from them.

/** Of longer values the first bytes are shown. */
const MOST_BITS = 16;

class Panel {
  constructor(message) {
    this.message = message;
    this.element = element("section.panel", { "aria-label": "selected field", tabindex: 0 });
    this.show(-1);
  }

  show(index) {
    const { message } = this;
    if (index < 0) {
      this.element.replaceChildren(element("p.hint", {}, "Select a byte or a field. Arrow keys move, Enter folds a field, "
        + "and b goes from a field to its bytes."));
      return;
    }
    const kind = message.kind(index), path = message.path(index);
    if (kind > PART) {
      this.element.replaceChildren(element(`p.${kind === ERROR ? "error" : "remark"}`, {}, message.value(index)));
      return;
    }
    const value = message.value(index);
    const parts = [
      element("p", {}, element(`code.name.${message.region(index)}`, {}, message.name(index)),
        value && " ", value && element("code.value", {}, `= ${value}`), " ", element("code.location", {}, message.location(index))),
    ];
    parts.push(...message.details(index).map((paragraph) => element("p.doc", {}, paragraph)));
    parts.push(this.bits(index), ...this.explanation(index));
    if (path) parts.push(element("p.path", {}, element("a", { href: linkTo(message, path) }, path)));
    this.element.replaceChildren(...parts.filter(Boolean));
  }

  /** The first bytes in hex and in binary, unless they belong to fields below this one. */
  bits(index) {
    const { message } = this;
    const [start, end] = message.range(index);
    const isLeaf = message.kind(index) === PART || message.owners[start] === index;
    if (!isLeaf || start === end || message.hidden[start] === 1) return undefined;
    const space = message.spaceAt(start);
    const bytes = [...space.bytes.slice(start - space.start, Math.min(end - space.start, start - space.start + MOST_BITS))];
    const cells = bytes.map((byte, place) => {
      const isHidden = message.hidden[start + place] === 1;
      const bits = byte.toString(2).padStart(8, "0");
      return element("li", {}, element("b", {}, isHidden ? "**" : byte.toString(16).padStart(2, "0")),
        element("span", {}, isHidden ? "**** ****" : `${bits.slice(0, 4)} ${bits.slice(4)}`));
    });
    if (end - start > MOST_BITS) cells.push(element("li", {}, `… ${end - start - MOST_BITS} more`));
    return element("ol.bits", { "aria-label": "bits" }, ...cells);
  }

  /** The steps from the bytes to the value, and the reasons. */
  explanation(index) {
    const { steps, reasons } = this.message.explain(index);
    const list = (name, texts) => (texts.length > 0 ? element(name, {}, ...texts.map((text) => element("li", {}, text))) : undefined);
    return [list("ol.steps", steps), list("ul.reasons", reasons)];
  }
}
