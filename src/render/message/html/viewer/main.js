// Puts the list and the opened message together. The address has their state: each change is written to it, and
// links, Back and a reload all read it from there.

/** A message with more lines opens with its elements folded. */
const MANY_LINES = 300;

let messages;
/** The number of a message is in its links if there are several. */
const numberOf = (entry) => (report || messages.length > 1 ? entry?.number : undefined);
const linkTo = (message, field) => addressOf({ number: numberOf(message.entry), field });

/** The panes of the opened message, and the element around them. */
let view, opened;
let list;
/** The entry that was asked for last. */
let wanted;
/** Says what the address names but the page lacks. */
const missing = element("p.missing", { role: "status" });
/** What made the last entry of the history. */
let lastCause;

/**
 * Writes the state to the address. Back takes back one "click", or a whole run of "keys" or of "typing". Without a
 * cause, the present entry of the history is changed.
 */
const remember = (cause) => {
  const hash = addressOf({ number: numberOf(view?.message.entry), field: view?.message.path(view.selected), choices: list?.choices });
  writeAddress(hash, cause !== undefined && (cause === "click" || cause !== lastCause));
  lastCause = cause ?? lastCause;
  missing.replaceChildren();
};

/** Selects what a reader wants to see first in a message. */
const selectStart = () => {
  const { message } = view, { entry } = message;
  const match = list?.text ? message.firstWith(list.text) : -1;
  if (match >= 0) {
    view.search.value = list.text;
    view.selectLine(match);
    return;
  }
  if (view.selectMark()) return;
  // The heading and the list already say what the header has.
  const start = list || entry.error ? message.start : -1;
  if (start >= 0) {
    if (entry.error) view.selectLine(start);
    else view.tree.reveal(start, 0);
  }
};

/** Opens a message below the list, or closes the one that is open. Returns `false` if another was asked for meanwhile. */
const open = async (entry, field) => {
  wanted = entry;
  const data = await entry?.load();
  if (wanted !== entry) return false;
  if (!entry) {
    opened?.remove();
    view = opened = undefined;
    return true;
  }
  // The folds stay if only the field changes.
  if (view?.message.entry !== entry || !field) {
    const message = new Message(entry, data);
    const isAnnotated = view?.tree.isAnnotated ?? "annotated" in document.body.dataset;
    view = new Panes(message, { isAnnotated, isFolded: message.lines.length > MANY_LINES, searchKey: "/" });
    const made = articleOf(entry, view);
    if (opened) opened.replaceWith(made);
    else main.append(made);
    opened = made;
    view.grid.rows.measure();
  }
  view.onselect = undefined;
  const index = field ? view.message.find(field) : -1;
  if (index >= 0) view.selectLine(index);
  else selectStart();
  if (field && index < 0) missing.append(`This message has no field ${field}. `);
  view.onselect = () => remember();
  return true;
};

/** The finding or the part of a report that a fragment names, if it is not a state of the viewer. */
const partAt = (hash) => (report || hash.startsWith("#finding-") ? document.getElementById(hash.slice(1)) : null);

/** Shows the state that the address has. After Back, the browser restores the scrolling itself, so `scrolls` is false. */
const follow = async (scrolls) => {
  const part = partAt(location.hash);
  if (part) {
    if (part.matches("details")) part.open = true;
    if (scrolls) part.scrollIntoView();
    if (report || view) return;
  }
  const { number, field, choices } = readAddress(part ? "" : location.hash);
  lastCause = undefined;
  missing.replaceChildren(...(list?.choose(choices) ?? []).map((choice) => `No message has ${choice}, so that filter is off. `));
  let entry = messages.find((found) => found.number === number);
  if (number !== undefined && !entry) missing.append(`This page has no message ${number}. `);
  if (!list || (number === undefined && !report)) entry = list?.shown.find(({ remark }) => remark === undefined) ?? messages[0];
  // The list comes first, since its note can take room from the panes.
  list?.follow(entry);
  // Without a message, a report is too short for the place that the browser restores after Forward.
  const wasShort = !view && entry !== undefined;
  if (!(await open(entry, field))) return;
  if (!report || !(scrolls || wasShort) || (number === undefined && Object.keys(choices).length === 0)) return;
  main.scrollIntoView();
  // A low window has no room for both the list and the message.
  if (!missing.hasChildNodes()) opened?.scrollIntoView({ block: "nearest" });
  view?.tree.element.focus({ preventScroll: true });
};

/** Follows a link within the page. The browser would ignore one to the address that it already has. */
const followLink = (event) => {
  const link = event.target.closest('a[href^="#"]');
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey || (report && partAt(link.hash))) return;
  event.preventDefault();
  // The links of the opened message keep the filters. Others clear them, so that the list has their message.
  const keepsChoices = opened?.contains(link) && !partAt(link.hash);
  const choices = { ...list?.choices, scroll: "" };
  writeAddress(keepsChoices ? addressOf({ ...readAddress(link.hash), choices }) : link.hash, true);
  follow(true);
};

const onopen = async (entry, cause) => {
  const isOpen = entry === wanted && entry === view?.message.entry;
  if (!isOpen && !(await open(entry))) return;
  remember(cause);
  // In a report or a low window, the page scrolls too. It shows as much of the message as leaves the list in view.
  for (const part of [opened, list.table]) part.scrollIntoView({ block: "nearest" });
};

const onchoose = (cause) => {
  remember(cause);
  // The list may have taken room from the fields.
  view?.revealSelected();
};

const loading = document.querySelector(".loading");
readEntries().then(() => {
  loading?.remove();
  messages = entries.filter((entry) => entry.remark === undefined);
  if (messages.length === 0) {
    main.append(element("pre.remark", {}, entries.map(({ remark }) => remark).join("\n") || "There are no messages."));
    return;
  }
  pair(messages);
  main.append(missing);
  if (report || entries.length > 1) {
    list = new List(onopen, onchoose);
    main.append(list.element);
    // The widths of its columns depend on the font that it has in the page.
    list.filter();
  }
  follow(true);
  addEventListener("hashchange", () => follow(history.state === null));
  document.addEventListener("click", followLink);
}, (error) => {
  loading?.replaceChildren(`The messages could not be loaded: ${error.message}`);
  throw error;
});
// Paper has no scroll bars.
addEventListener("beforeprint", () => {
  list?.rows.render(true);
  view?.fill();
});
addEventListener("afterprint", () => {
  for (const rows of [list?.rows, view?.grid.rows]) rows?.render();
});
addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.target.matches?.("input, select") || !view) return;
  event.preventDefault();
  view.search.focus();
});
