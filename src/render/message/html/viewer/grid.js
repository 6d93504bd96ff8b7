// The bytes of a message, sixteen in a row, and below them those that were decompressed.

const COLUMNS = 16;

class Grid {
  /** `onpoint` and `onselect` are called with the position of a byte; -1 for none. */
  constructor(message, { onpoint, onselect, onenter }) {
    Object.assign(this, { message, onselect, lit: [0, 0], selected: [0, 0], cursor: 0 });
    const digits = Array.from({ length: COLUMNS }, (_, column) =>
      element("span", { role: "columnheader" }, column.toString(16).toUpperCase()));
    const corner = element("span.offset", { role: "columnheader" }, element("span.unseen", {}, "offset"));
    const ascii = element("span.ascii", { role: "columnheader" }, element("span.unseen", {}, "ASCII"));
    this.element = element("div.grid", { role: "grid", tabindex: 0, "aria-label": "bytes" },
      element("div.row.digits", { role: "row" }, corner, ...digits, ascii));
    // Each space begins with a row for its name, except for the frame.
    let count = 0;
    this.spaces = message.spaces.map((space) => {
      const first = count;
      count += this.rowsOf(space) + (space.codec ? 1 : 0);
      return { ...space, first, body: first + (space.codec ? 1 : 0) };
    });
    this.element.setAttribute("aria-rowcount", count + 1);
    this.rows = new Rows(this.element, count, (index) => this.row(index));
    this.rows.onchange = () => this.paint();
    trackPointer(this.element, ({ target }) => target.position ?? -1, onpoint);
    this.element.addEventListener("click", ({ target }) => {
      if (target.position !== undefined) this.moveTo(target.position);
    });
    this.element.addEventListener("keydown", (event) => this.onkey(event, onenter));
  }

  rowsOf(space) { return Math.ceil(space.bytes.length / COLUMNS); }

  row(index) {
    const space = this.spaces.findLast(({ first }) => first <= index);
    if (index < space.body) {
      const text = `decompressed ${space.codec} (${counted(space.bytes.length, "byte")})`;
      return element("div.row", { role: "row" }, element("span.codec", { role: "rowheader" }, text));
    }
    const at = (index - space.body) * COLUMNS;
    const { owners, hidden, emphases, gaps } = this.message;
    const hex = [], ascii = [];
    for (let place = at; place < Math.min(at + COLUMNS, space.bytes.length); place += 1) {
      const position = space.start + place, byte = space.bytes[place], isHidden = hidden[position] === 1;
      const region = owners[position] < 0 ? "frame" : this.message.region(owners[position]);
      const letter = byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : ".";
      const cell = element(`span.byte.${region}`, { role: "gridcell", id: `${this.message.prefix}byte-${position}` },
        isHidden ? "**" : byte.toString(16).padStart(2, "0"));
      const character = element(`span.${region}`, {}, isHidden ? "*" : letter);
      cell.classList.toggle("first", owners[position - 1] !== owners[position]);
      cell.classList.toggle("last", owners[position + 1] !== owners[position]);
      if (emphases[position] > 0) for (const one of [cell, character]) one.classList.add(EMPHASES[emphases[position]]);
      if (gaps.has(position)) cell.classList.add(`${EMPHASES[gaps.get(position)]}-before`);
      if (position + 1 === space.end && gaps.has(space.end)) cell.classList.add(`${EMPHASES[gaps.get(space.end)]}-after`);
      cell.position = character.position = position;
      hex.push(cell);
      ascii.push(character);
    }
    const offset = (at + space.origin).toString(16).padStart(4, "0");
    return element("div.row", { role: "row", "aria-rowindex": index + 2 },
      element("span.offset", { role: "rowheader" }, offset), ...hex,
      element("span.ascii", { role: "gridcell" }, ...ascii));
  }

  rowOf(position) {
    const space = this.spaces.findLast(({ start }) => start <= position);
    return space.body + Math.floor((position - space.start) / COLUMNS);
  }

  /** Marks the bytes in view that are pointed at or selected. */
  paint() {
    const within = (position, [start, end]) => position >= start && position < end;
    const mark = (cell) => {
      if (cell.position === undefined) return;
      cell.classList.toggle("lit", within(cell.position, this.lit));
      cell.classList.toggle("selected", within(cell.position, this.selected));
      cell.classList.toggle("cursor", cell.position === this.cursor && cell.id !== "");
    };
    for (const row of this.rows.body.children) {
      for (const cell of row.children) {
        mark(cell);
        for (const letter of cell.children) mark(letter);
      }
    }
    const id = `${this.message.prefix}byte-${this.cursor}`;
    if (document.getElementById(id)) this.element.setAttribute("aria-activedescendant", id);
    else this.element.removeAttribute("aria-activedescendant");
  }

  light(range) {
    this.lit = range;
    this.paint();
  }

  select(range) {
    this.selected = range;
    if (this.cursor < range[0] || this.cursor >= range[1]) [this.cursor] = range;
    this.paint();
  }

  /** Brings all bytes of a range into view, or its first ones if they do not fit. */
  reveal([start, end]) {
    if (start >= end) return;
    this.rows.reveal(this.rowOf(end - 1));
    this.rows.reveal(this.rowOf(start));
  }

  get lastPosition() { return this.message.size - 1; }

  moveTo(position) {
    this.cursor = Math.max(0, Math.min(this.lastPosition, position));
    this.rows.reveal(this.rowOf(this.cursor));
    this.onselect(this.cursor);
    this.paint();
  }

  moveBy(distance) { this.moveTo(this.cursor + distance); }

  onkey(event, onenter) {
    const page = COLUMNS * Math.max(1, Math.floor(this.element.clientHeight / this.rows.height) - 2);
    const moves = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -COLUMNS, ArrowDown: COLUMNS, PageUp: -page, PageDown: page,
      Home: -this.message.size, End: this.message.size };
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    if (event.key === "Enter") onenter();
    else if (event.key in moves) this.moveBy(moves[event.key]);
    else return;
    event.preventDefault();
  }
}
