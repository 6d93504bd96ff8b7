// The list of messages with its filters, as a table or as a sequence diagram.

/** The columns: name, key, greatest width in rem, and the text of a message. */
const LIST_COLUMNS = [
  ["#", "number", 5, (entry) => (entry.leftover ? "" : entry.number)],
  ["time", "time", 16, (entry) => entry.time],
  ["conn", "connection", 4, (entry) => entry.connection],
  ["client", "client", 10, (entry) => entry.client],
  ["broker", "broker", 10, (entry) => entry.broker],
  ["message", "name", 18, (entry) => `${arrowOf(entry)}${entry.name}`],
  ["corr. id", "id", 6, (entry) => entry.id],
  ["size", "size", 6, (entry) => entry.size],
  ["latency", "latency", 5, (entry) => entry.latency?.[1]],
  ["about", "about", 0, (entry) => aboutOf(entry)],
];
const arrowOf = ({ response }) => ({ true: "\u2190 ", false: "\u2192 " })[response] ?? "";
/** An error or a flaw comes first, so that it is never the part that is cut off. */
const aboutOf = ({ about, urgent }) =>
  urgent && urgent !== about ? `${urgent}; ${about.slice(0, -`, ${urgent}`.length)}` : about;
/** The columns that the style sheet hides in a narrow window. The heading of an opened message has them too. */
const MINOR = new Set(["connection", "broker", "id"]);
const NUMBERS = new Set(["number", "connection", "id", "size", "latency"]);
/** The height of a row of the sequence diagram, and the number of columns whose names fit side by side on paper. */
const STEP = 26, FEW_LANES = 8;
/** The width of the longest latency. */
const LONGEST = 60;

/** The milliseconds for which a search runs without a pause. */
const SEARCH_SLICE = 30;
/** Signs that a text is meant as an expression or an option. */
const EXPRESSION = /[<>=~]|&&|\|\||^--/;

const svg = (name, attributes, ...children) => {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
};

class List {
  /** `onopen` is called with an entry, and `onchoose` after a change of the choices. Both get the cause. */
  constructor(onopen, onchoose) {
    const messages = entries.filter((entry) => entry.remark === undefined);
    for (const entry of messages) [entry.client, entry.broker] = entry.ends ?? [];
    const has = (key) => messages.some((entry) => entry[key] !== undefined);
    Object.assign(this, { onopen, onchoose, messages, menus: {}, selected: -1, isSequence: false });
    /** Whether the list stays at its top, as after sorting, instead of scrolling to the selected message. */
    this.isAtTop = false;
    this.columns = LIST_COLUMNS.filter(([, key]) => has(key));
    // The date is left out if it is the same for all.
    const date = /^\d{4}-\d\d-\d\dT/.exec(messages[0].time)?.[0];
    if (date && messages.every(({ time }) => time?.startsWith(date))) {
      for (const entry of messages) entry.time = entry.time.slice(date.length, -1);
    }
    this.noun = has("response") ? "message" : "part";
    this.table = element("div.list", { role: "grid", tabindex: 0, "aria-label": "messages" });
    this.status = element("output.status");
    this.order = new Order(() => this.reorder());
    this.advice = element("p.advice", { role: "status", hidden: true },
      "This box searches for text, and does not evaluate expressions.");
    if (!("inSite" in document.body.dataset)) {
      this.advice.append(" For those, make the page with ", element("code", {}, "kdissect --format html --where 'latency > 400ms'"), ".");
    }
    this.filteredOut = element("p.filtered-out", { role: "status" });
    this.element = element("section.messages", { "aria-label": "messages" },
      this.filters(has), this.advice, this.table, this.filteredOut);
    this.table.addEventListener("click", ({ target }) => {
      const row = target.closest("[data-row]");
      if (row) this.select(Number(row.dataset.row), "click");
    });
    this.table.addEventListener("keydown", (event) => this.onkey(event));
    this.head = element("div.row.heading", { role: "row" });
    this.table.append(this.head);
    this.rows = new Rows(this.table, 0, (index) => this.row(index));
    this.rows.onview = (first, end) => this.isSequence && this.lanes(this.shown.slice(first, end));
    this.rows.onchange = () => this.mark();
  }

  /** The widths of the columns: what their longest texts need. The last has the rest, and room for each error name. */
  widths() {
    const { fontSize, fontFamily } = getComputedStyle(this.table);
    const context = Object.assign(element("canvas").getContext("2d"), { font: `${fontSize} ${fontFamily}` });
    const width = (heading, text) => {
      // Letters differ in width, so all that are nearly the longest are measured, up to a limit.
      const texts = this.messages.map((entry) => String(text(entry) ?? ""));
      const most = texts.reduce((length, other) => Math.max(length, other.length), 0);
      const long = [...new Set(texts.filter((other) => other.length >= most * 0.8))].slice(-200);
      return Math.ceil(Math.max(...[heading, ...long].map((other) => context.measureText(other).width))) + 2;
    };
    return this.columns.map(([name, key, most, text]) => {
      if (key === "about") return `minmax(max(12rem, ${width(name, ({ errorName }) => `${errorName ?? ""}: \u2026 `)}px), 1fr)`;
      const needed = `min(${most}rem, ${width(key in SORT_VALUES ? `${name} \u25bc` : name, text)}px)`;
      return ["time", "client", "broker"].includes(key) ? `minmax(2.5rem, ${needed})` : needed;
    });
  }

  filters(has) {
    const choice = (label, key) => {
      const values = [...new Set(this.messages.map((entry) => entry[key]).filter((value) => value !== undefined))];
      if (values.length < 2) return undefined;
      values.sort((a, b) => (typeof a === "number" ? a - b : a.localeCompare(b)));
      const select = element("select", {}, element("option", { value: "" }, "all"),
        ...values.map((value) => element("option", { value }, String(value))));
      this.menus[key] = select;
      return element("label", {}, label, select);
    };
    this.search = element("input", { type: "search", placeholder: "search for text" });
    this.errors = element("input", { type: "checkbox" });
    const form = element("form.filters", { role: "search" }, choice("API", "api"), choice("client", "client"),
      choice("connection", "connection"),
      element("label", {}, "text", this.search), element("label", {}, this.errors, "errors only"));
    if (has("ends")) {
      this.diagramButton = element("button", { type: "button" }, "Sequence diagram");
      this.diagramButton.addEventListener("click", () => {
        this.isSequence = !this.isSequence;
        this.filter();
        this.onchoose("click");
      });
      form.append(this.diagramButton);
    }
    form.append(this.status);
    form.addEventListener("input", ({ target }) => {
      this.filter();
      this.onchoose(target === this.search ? "typing" : "click");
    });
    form.addEventListener("submit", (event) => event.preventDefault());
    return form;
  }

  /** The filters, the view and the order, as the address has them. Defaults are empty. */
  get choices() {
    return {
      ...Object.fromEntries(Object.entries(this.menus).map(([key, menu]) => [key, menu.value])),
      text: this.search.value,
      errors: this.errors.checked ? "only" : "",
      view: this.isSequence ? "sequence" : "",
      sort: this.order.text,
      scroll: this.isAtTop ? "top" : "",
    };
  }

  /** Applies choices. Returns the filters that it leaves off because no message has their value. */
  choose(choices) {
    const before = JSON.stringify(this.choices), unknown = [];
    for (const key of ["api", "client", "connection"]) {
      const value = choices[key] ?? "", isKnown = !value || this.messages.some((entry) => String(entry[key]) === value);
      if (this.menus[key]) this.menus[key].value = isKnown ? value : "";
      if (!isKnown) unknown.push(`${key} ${value}`);
    }
    this.search.value = choices.text ?? "";
    this.errors.checked = Boolean(choices.errors);
    this.isSequence = choices.view === "sequence" && Boolean(this.diagramButton);
    this.order.text = choices.sort ?? "";
    this.isAtTop = choices.scroll === "top";
    if (JSON.stringify(this.choices) !== before) this.filter();
    return unknown;
  }

  /** The text of the filter, in lower case. */
  get text() { return this.search.value.trim().toLowerCase(); }

  /** Finds the messages whose values have a text, unless another text is typed before that is done. */
  async searchValues(text) {
    const search = { text, found: new Set(), isDone: !text };
    this.inValues = search;
    if (!text) return;
    let pause = 0;
    for (const entry of this.messages) {
      // The page must go on taking keys.
      if (performance.now() >= pause) {
        await new Promise((resolve) => setTimeout(resolve));
        pause = performance.now() + SEARCH_SLICE;
      }
      const data = await entry.load();
      if (this.inValues !== search) return;
      if (new Message(entry, data).firstWith(text) >= 0) search.found.add(entry);
    }
    search.isDone = true;
    this.filter();
  }

  /** Shows the entries that match. */
  filter() {
    const { text } = this, { api, client, connection } = this.choices;
    if (this.inValues?.text !== text) this.searchValues(text);
    const isAll = !text && !api && !client && !connection && !this.errors.checked;
    const matches = (entry) => entry.remark === undefined
      && (!api || entry.api === api) && (!connection || String(entry.connection) === connection)
      && (!client || entry.client === client) && (!this.errors.checked || entry.error)
      && (!text || this.inValues.found.has(entry)
        || `${entry.name} ${entry.about ?? ""} ${entry.title}`.toLowerCase().includes(text));
    this.shown = isAll ? entries : entries.filter(matches);
    // A sequence diagram makes sense only in the order of the capture.
    this.shown = this.isSequence ? this.shown.filter((entry) => entry.ends) : this.order.apply(this.shown);
    const countOf = (some) => some.filter((entry) => !entry.leftover).length, all = counted(countOf(this.messages), this.noun);
    this.status.textContent = isAll ? all : `${countOf(this.shown)} of ${all}`;
    if (!this.inValues.isDone) this.status.append(", searching \u2026");
    this.advice.hidden = !text || this.shown.length > 0 || !(this.inValues.isDone || EXPRESSION.test(text));
    this.diagramButton?.setAttribute("aria-pressed", String(this.isSequence));
    this.table.classList.toggle("sequence", this.isSequence);
    this.table.setAttribute("aria-rowcount", this.shown.length + 1);
    if (this.isSequence) {
      this.slowest = this.shown.reduce((slowest, { latency }) => Math.max(slowest, latency?.[0] ?? 0), 1);
      this.layout = undefined;
      this.lanes([]);
    } else {
      this.sizes ??= this.widths();
      this.table.style.setProperty("--columns", this.sizes.join(" "));
      this.table.style.setProperty("--fewer", this.sizes.filter((_, at) => !MINOR.has(this.columns[at][1])).join(" "));
      this.head.replaceChildren(...this.columns.map(([name, key]) => this.order.attach(
        element(`span${NUMBERS.has(key) ? ".right" : ""}.${key}`, { role: "columnheader" }, key === "name" ? this.noun : name), key)));
    }
    this.table.scrollTop = 0;
    this.rows.reset(this.shown.length);
    this.follow(this.current);
  }

  /** Shows the top of the list in its new order. The selected message stays selected, and can be out of view. */
  reorder() {
    this.isAtTop = true;
    this.filter();
    this.head.querySelector("[aria-sort] button").focus({ preventScroll: true });
    this.onchoose("click");
  }

  /** Gives a column to each client and broker of the rows in view. Returns whether the columns have changed. */
  lanes(visible) {
    const names = ["client", "broker"].flatMap((end) =>
      [...new Set(visible.map((entry) => entry[end]))].sort().map((name) => [end, name]));
    const layout = JSON.stringify(names);
    if (layout === this.layout) return false;
    this.layout = layout;
    this.lane = new Map(names.map(([end, name], index) => [`${end} ${name}`, index]));
    this.table.style.setProperty("--lanes", names.length);
    this.table.classList.toggle("crowded", names.length > FEW_LANES);
    const heads = names.map(([end, name]) => element(`span.end.${end}`, { title: `${end} ${name}` }, name));
    this.head.replaceChildren(element("span.right", { role: "columnheader" }, "#"),
      element("span.ends", { role: "columnheader" }, ...heads), element("span", { role: "columnheader" }, "latency"));
    return true;
  }

  row(index) {
    const entry = this.shown[index];
    const row = element("div.row", { role: "row", id: `message-${index}`, "data-row": index, "aria-rowindex": index + 2 });
    if (entry.remark !== undefined) {
      row.append(element("span.remark", { role: "gridcell" }, entry.remark));
      return row;
    }
    row.classList.toggle("error", Boolean(entry.error && !entry.routine));
    row.classList.toggle("response", Boolean(entry.response));
    if (this.isSequence) row.append(...this.arrow(entry));
    else {
      row.append(...this.columns.map(([, key, , text]) => element(`span${NUMBERS.has(key) ? ".right" : ""}.${key}`,
        { role: "gridcell", title: key === "about" ? entry.about : undefined }, String(text(entry) ?? ""))));
    }
    return row;
  }

  /** The cells of a message in the sequence diagram. */
  arrow(entry) {
    const [client, broker] = entry.ends;
    // Places are percentages, since a script cannot know the width of the paper. Rows just out of view may have no column.
    const middle = (lane = 0) => (lane + 0.5) / Math.max(1, this.lane.size) * 100;
    const ends = [middle(this.lane.get(`client ${client}`)), middle(this.lane.get(`broker ${broker}`))];
    const [from, to] = entry.response ? ends.reverse() : ends;
    const lines = [...this.lane.values()].map((lane) =>
      svg("line", { class: "life", x1: `${middle(lane)}%`, x2: `${middle(lane)}%`, y1: 0, y2: STEP }));
    const picture = svg("svg", { width: "100%", height: STEP, "aria-hidden": "true" }, ...lines,
      svg("line", { class: "arrow", x1: `${from}%`, x2: `${to}%`, y1: 20, y2: 20 }),
      svg("svg", { x: `${to}%` }, svg("path", { class: "head", d: `M0 20l${from < to ? -7 : 7} -4v8z` })));
    // The indent gives way first, then the name of the API, and the name of an error never.
    const about = aboutOf(entry) ?? "", error = entry.error ? /^[^\s,;]*/.exec(about)[0] : "";
    const indent = element("span.indent");
    indent.style.width = `calc(${Math.min(from, to)}% + 8px)`;
    const label = element("span.caption", { title: entry.about }, indent, element("span.api", {}, `${entry.name}  `),
      element("span.fault", {}, error), element("span.point", {}, about.slice(error.length)));
    const cells = [element("span.right", { role: "gridcell" }, String(entry.number)),
      element("span.picture", { role: "gridcell" }, picture, label,
        element("span.unseen", {}, `, ${client} ${entry.response ? "from" : "to"} ${broker}`))];
    const latency = element("span.latency", { role: "gridcell" });
    if (entry.latency) {
      const bar = element("span.bar");
      bar.style.width = `${Math.max(2, entry.latency[0] / this.slowest * LONGEST)}px`;
      latency.append(bar, ` ${entry.latency[1]}`);
    }
    return [...cells, latency];
  }

  mark() {
    for (const row of this.rows.body.children) {
      const isSelected = Number(row.dataset.row) === this.selected;
      row.classList.toggle("selected", isSelected);
      if (isSelected) row.setAttribute("aria-selected", "true");
      else row.removeAttribute("aria-selected");
    }
    const id = `message-${this.selected}`;
    if (document.getElementById(id)) this.table.setAttribute("aria-activedescendant", id);
    else this.table.removeAttribute("aria-activedescendant");
  }

  /** Selects a row, and opens its message. */
  select(index, cause) {
    const entry = this.shown[index];
    if (!entry) return;
    this.isAtTop = false;
    this.follow(entry);
    if (entry.remark === undefined) this.onopen(entry, cause);
  }

  /** Selects the row of an entry without opening it. It stays the current one while a filter hides it. */
  follow(entry) {
    this.current = entry;
    this.selected = this.shown.indexOf(entry);
    if (this.selected >= 0 && !this.isAtTop) this.rows.reveal(this.selected);
    this.mark();
    const isFilteredOut = entry?.number !== undefined && this.selected < 0;
    const name = entry?.leftover ? "the row" : `${this.noun} ${entry?.number}`;
    this.filteredOut.textContent = isFilteredOut ? `The filter hides ${name}, which is open below.` : "";
  }

  onkey(event) {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const page = Math.max(1, Math.floor(this.table.clientHeight / this.rows.height) - 2);
    const moves = { ArrowUp: -1, ArrowDown: 1, PageUp: -page, PageDown: page, Home: -Infinity, End: Infinity };
    if (event.key === "Enter" && event.target === this.table) document.querySelector(".tree")?.focus();
    else if (event.key in moves) {
      this.select(Math.max(0, Math.min(this.shown.length - 1, this.selected + moves[event.key])), "keys");
    } else return;
    event.preventDefault();
  }
}
