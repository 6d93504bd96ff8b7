// The lines and bytes of a message.

/** The names and docs that the lines of all messages refer to. */
const words = [];

/** What a line is. The program has the same numbers. */
const FIELD = 0, PART = 1, ERROR = 2, NOTE = 3, FOLDED = 4;

/** The classes of bytes and lines with an emphasis, by the program's numbers. */
const EMPHASES = ["", "wrong", "repaired", "misread"];

const UTF_8 = new TextDecoder();

const decoded = (base64) => {
  const text = atob(base64), bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
};

/** A message that was opened. Lines are identified by their index, bytes by their position in all spaces. */
class Message {
  /** `prefix` begins the ids of its elements, on a page that shows several messages at once. */
  constructor(entry, [data, explained], prefix = "") {
    const { spaces, hidden = [], lines, labels, searched, marks = [], marked = [] } = JSON.parse(data);
    Object.assign(this, { entry, lines, searched, explained, prefix });
    /** The key and the errors that a line shows while it is folded, and its label otherwise. */
    this.labels = new Map();
    let labeled = 0;
    for (const [distance, key, errors = "", label = key] of labels) {
      labeled += distance;
      this.labels.set(labeled, { key, errors, label });
    }
    let start = 0;
    this.spaces = spaces.map(([codec, origin, base64]) => {
      const bytes = decoded(base64);
      const space = { codec, origin, bytes, start, end: start + bytes.length };
      start = space.end;
      return space;
    });
    this.size = start;
    this.hidden = new Uint8Array(hidden.length > 0 ? start : 0);
    for (let at = 0; at < hidden.length; at += 2) this.hidden.fill(1, hidden[at], hidden[at] + hidden[at + 1]);
    // The emphasis of each byte, of the gaps before bytes, and of lines.
    this.emphases = new Uint8Array(marks.length > 0 ? start : 0);
    this.gaps = new Map();
    this.marked = new Map(marked);
    for (const [emphasis, position, length] of marks) {
      if (length > 0) this.emphases.fill(emphasis, position, position + length);
      else this.gaps.set(position, emphasis);
    }
    /** The position of the first byte that is wrong or repaired, or follows a gap; -1 if there is none. */
    this.firstMark = Math.min(marks.find(([emphasis]) => EMPHASES[emphasis] !== "misread")?.[1] ?? -1, start - 1);
    // For each line its position, its parent and the line after its last descendant; for each byte its line.
    this.positions = new Float64Array(lines.length);
    this.parents = new Int32Array(lines.length);
    this.ends = new Int32Array(lines.length).fill(lines.length);
    this.owners = new Int32Array(start).fill(-1);
    // A line begins with its parent, or after the line before it with the same parent, unless it says where.
    const open = [], next = [0];
    lines.forEach(([, length, , , place], index) => {
      const kind = this.kind(index), depth = this.depth(index);
      const position = place ?? next[depth];
      this.positions[index] = position;
      if (kind === FIELD || kind === FOLDED) {
        next[depth] = position + length;
        this.owners.fill(index, position, position + length);
      }
      next[depth + 1] = position;
      while (open.length > depth) this.ends[open.pop()] = index;
      this.parents[index] = open.at(-1) ?? -1;
      open.push(index);
    });
  }

  word(index) {
    const [word] = this.lines[index];
    return typeof word === "number" ? words[word] : word;
  }

  kind(index) { return this.word(index)[3]; }
  region(index) { return this.word(index)[2]; }
  doc(index) { return [this.word(index)[1]].flat()[0]; }
  label(index) { return this.labels.get(index)?.label ?? ""; }
  depth(index) { return this.word(index)[4]; }
  value(index) { return this.lines[index][2] ?? ""; }
  isElement(index) { return typeof this.lines[index][3] === "number"; }
  hasChildren(index) { return this.ends[index] > index + 1; }

  /** The paragraphs that the panel has about a line. */
  details(index) {
    const doc = this.word(index)[1];
    return Array.isArray(doc) ? doc.slice(1) : [doc].filter(Boolean);
  }

  /** The positions of its bytes. */
  range(index) {
    const position = this.positions[index];
    return [position, position + this.lines[index][1]];
  }

  name(index) { return this.word(index)[0].replace("[#]", `[${this.lines[index][3]}]`); }

  spaceAt(position) { return this.spaces.find((space) => position < space.end) ?? this.spaces.at(-1); }

  offset(position) {
    const space = this.spaceAt(position);
    const offset = (position - space.start + space.origin).toString(16).padStart(4, "0");
    return `${space.codec && `${space.codec}+`}0x${offset}`;
  }

  /** `[0x0004, 4B]`. */
  location(index) {
    return this.kind(index) > PART ? "" : `[${this.offset(this.positions[index])}, ${this.lines[index][1]}B]`;
  }

  /** The line as the text of the tree has it. */
  text(index) {
    const value = this.value(index);
    if (this.kind(index) > PART) return value;
    const remark = this.label(index) || this.doc(index);
    return [this.name(index), value && `= ${value}`, this.location(index), remark].filter(Boolean).join(" ");
  }

  /** Whether a line has a text in lower case. The program says which of its texts `--grep` compares. */
  has(index, text) {
    const texts = this.searched[index];
    if (texts === 0) return false;
    if (texts === 1) return this.value(index).split(" ")[0].toLowerCase().includes(text);
    const [start, end] = this.range(index), space = this.spaceAt(start);
    const last = (count) => UTF_8.decode(space.bytes.subarray(end - count - space.start, end - space.start));
    return texts.some((one) => (typeof one === "number" ? last(one) : one).toLowerCase().includes(text));
  }

  /** The first line whose value has a text in lower case; -1 if there is none. */
  firstWith(text) { return this.lines.findIndex((_, index) => this.has(index, text)); }

  /** The path of the field, such as `Topics[0].Name`. */
  path(index) {
    if (index < 0 || this.kind(index) > PART) return "";
    const [name, , , , , part = `.${name.split(" ")[0]}`] = this.word(index);
    // Each ^ skips an ancestor.
    const step = part.replace(/^\^+/, "").replace("[#]", `[${this.lines[index][3]}]`);
    let around = this.parents[index];
    for (let at = 0; part[at] === "^"; at += 1) around = this.parents[around];
    const path = this.path(around);
    return path ? path + step : step.replace(/^\./, "");
  }

  /** The steps from the bytes to the value, and the reasons. */
  explain(index) {
    this.explanations ??= JSON.parse(this.explained || "[]");
    if (index >= this.explanations.length) {
      return { steps: [], reasons: ["The page has reached its size limit for explanations, and has none for this field."] };
    }
    const [steps, ...reasons] = this.explanations[index] || [[]];
    return { steps, reasons: reasons.map((reason) => (typeof reason === "number" ? words[reason] : reason)) };
  }

  /** The line to begin with: the first error, or else the body. -1 if there is neither. */
  get start() {
    const first = (isWanted) => this.lines.findIndex((_, index) => isWanted(index));
    const isError = (index) => this.kind(index) === ERROR
      || /ErrorCode /.test(this.name(index)) && parseInt(this.value(index), 10) !== 0;
    const error = this.entry.error ? first(isError) : -1;
    return error >= 0 ? error : first((index) => this.depth(index) === 1 && /^re(quest|sponse)$/.test(this.region(index)));
  }

  /** The first bytes of a line in hex, unless they belong to the lines below it. */
  hex(index, most) {
    const [start, end] = this.range(index), space = this.spaceAt(start);
    if (start === end || this.owners[start] !== index) return "";
    const cell = (at) => (this.hidden[at] === 1 ? "**" : space.bytes[at - space.start].toString(16).padStart(2, "0"));
    const cells = Array.from({ length: Math.min(end - start, most) }, (_, place) => cell(start + place));
    if (end - start > most) cells[most - 1] = "\u2026";
    return cells.join(" ");
  }

  /** The first line with a path, or else the first one whose path ends in it; -1 if there is none. */
  find(path) {
    const first = (isWanted) => this.lines.findIndex((_, index) => isWanted(this.path(index)));
    const index = first((other) => other === path);
    return index >= 0 ? index : first((other) => other.endsWith(`.${path}`));
  }
}
