// @ts-check
// Keeps the drafts for undo, asks the module about them, and shows its answers. All text goes into text nodes.

/**
 * @typedef {{bytes: number[], reading: {kind: string}}} Draft A `Draft` of `playground/draft.rs`.
 * @typedef {{id: string, tour: string, title: string, task: string, hint: string, lesson: string}} Exercise
 * @typedef {{draft: Draft, title: string, notes: string[], exercise: Exercise | null, overwritten?: number}} Opened
 * @typedef {Opened & {frames: Opened[], index: number, choice: string, hash: string}} Origin A frame as it was opened,
 *   with all frames of its input, its entry of the menu, and the fragment of its address.
 * @typedef {{origin: Origin, draft: Draft, notes: string[], typed?: [number, number]}} Step A draft, and the bytes typed for it.
 */

const FIRST_SAMPLE = "produce_request_v11.bin";
/** The maximum size of a file. The module has a lower limit, but learns the size only after it has been read. */
const MAX_FILE = 4 << 20;
const VERDICTS = {
  malformed: "Not solved yet: the frame is malformed.",
  other: "Not solved: this is no longer the same kind of message.",
  changed: "Not solved: this field must keep its value: ",
  open: "Not solved yet.",
};

/** @type {Exports} */
let instance;
/** @type {Origin | undefined} The origin of the frame on the page; `undefined` while a failure is shown instead. */
let current;
/** @type {Step[]} Each edit is a step, and so is opening another frame. */
let steps = [];
/** The index of the step that is shown. */
let shown = 0;
/** @type {{name: string, steps: Step[], shown: number, keep: "field" | "byte"} | undefined} The edits that still replace each other, and the steps before them. */
let group;
/** @type {MarkedPanes | undefined} */
let panes;
/** @type {[string, Draft["reading"]][]} */
let readings = [];
/** @type {Exercise[]} All exercises, in the order of the tours. */
let exercises = [];

/** @param {string} ask @param {object} [members] @returns {any} The answer to a `Request` of `playground/request.rs`. */
const ask = (ask, members) => {
  if (!instance.play) throw new Error("The WebAssembly module of this site is older than the playground. Build it again.");
  try {
    return JSON.parse(call(instance, instance.play, new TextEncoder().encode(JSON.stringify({ ask, ...members }))));
  } catch (error) {
    if (!(error instanceof WebAssembly.RuntimeError)) throw error;
    // The drafts are here, so nothing is lost with the instance.
    instantiate().then((fresh) => { instance = fresh; });
    throw new Error("The module has failed, probably for lack of memory.");
  }
};

/** @param {unknown} error */
const reason = (error) => (error instanceof Error ? error.message : String(error));

/** @param {Draft["reading"]} reading Equal for readings that the menu does not tell apart. */
const readingKey = (reading) => JSON.stringify(reading, ["kind", "api", "version", "sender"]);

/** What follows a solved exercise. The first exercise of a tour needs what that tour explains. */
const nextStep = () => {
  const next = exercises[exercises.findIndex(({ id }) => id === current?.exercise?.id) + 1];
  if (!next) return ["This was the last exercise. ", element("a", { href: "tours.html" }, "All tours")];
  const link = element("a", { id: "next-exercise", href: `#exercise=${next.id}` }, `Next exercise: ${next.title}`);
  if (next.tour === current?.exercise?.tour) return [link];
  return [link, ". It belongs to ", element("a", { href: `tour/${next.tour}.html` }, "the next tour"), "."];
};

/** @param {View} view @param {string[]} notes */
const showStatus = ({ verdict, problems, hint, help }, notes) => {
  const lines = problems.map((problem) => element("p.error", {}, problem));
  if (verdict?.kind === "solved") {
    lines.push(element("p", {}, element("span.solved", {}, "Solved."), " ", ...nextStep()));
    lines.push(element("p", {}, current?.exercise?.lesson));
  } else if (verdict) lines.unshift(element("p", {}, VERDICTS[verdict.kind], verdict.path));
  else if (problems.length === 0) lines.push(element("p", {}, "The frame is well-formed."));
  byId("status").replaceChildren(...lines, ...[hint && `hint: ${hint}`, help && `help: ${help}`, ...notes].filter(Boolean).map((note) => element("p", {}, note)));
};

/** Shows what is around the frame: the menus, the notes, the exercise and the address. @param {Origin} origin */
const showOrigin = (origin) => {
  current = origin;
  const { exercise, frames, overwritten } = origin;
  // A link can open a frame while somebody types. An input with the focus would keep its field and its text.
  for (const id of ["text", "hex", "byte"]) byId(id).blur();
  history.replaceState(history.state, "", location.href.split("#")[0] + origin.hash);
  selectById("start").value = exercise ? `#exercise=${exercise.id}` : origin.choice;
  selectById("frames").replaceChildren(...frames.map(({ title }, index) => new Option(`${index + 1}: ${title}`)));
  selectById("frames").selectedIndex = origin.index;
  selectById("frames").hidden = frames.length < 2;
  byId("failure").hidden = true;
  const notes = [...origin.notes];
  if (overwritten) notes.push(`Secrets are not kept across a reload: ${counted(overwritten, "byte")} of this frame became the letter A.`);
  byId("notice").textContent = notes.join(" ");
  byId("notice").hidden = notes.length === 0;
  byId("secrets").checked = false;
  byId("exercise").hidden = !exercise;
  byId("exercise-help").removeAttribute("open");
  if (exercise) {
    byId("exercise-title").textContent = `${exercise.title}.`;
    byId("exercise-task").textContent = exercise.task;
    byId("exercise-hint").textContent = exercise.hint;
    byId("exercise-tour").setAttribute("href", `tour/${exercise.tour}.html`);
  }
};

/** The index of the step that has opened the present frame. */
const firstStep = () => steps.findIndex(({ origin }) => origin === current);

/** Shows the present step. @param {"field" | "byte"} keep What stays selected, unless the step has another origin. */
const draw = (keep) => {
  const { origin, draft, notes, typed } = steps[shown], before = origin === current ? panes : undefined;
  if (origin !== current) showOrigin(origin);
  const isEdited = shown > firstStep();
  /** @type {View} */
  const view = ask("view", {
    draft, before: isEdited ? steps[shown - 1].draft : undefined, exercise: origin.exercise?.id, secrets: byId("secrets").checked,
  });
  // The names of the old lines are gone once the new ones are there.
  const wanted = [], cursor = before?.grid.cursor ?? 0;
  for (let line = before?.selected ?? -1; before && line >= 0; line = before.message.parents[line]) {
    if (before.message.kind(line) <= PART) wanted.push(before.message.path(line));
  }
  const folded = before ? [...before.tree.folded].map((line) => before.message.path(line)) : [];
  const made = new MarkedPanes(view, typed, before);
  document.body.classList.add("has-frame");
  byId("title").textContent = view.title;
  if (before) made.succeed(before, folded);
  else {
    (panes?.element ?? byId("panes")).replaceWith(made.element);
    made.grid.rows.measure();
  }
  panes = made;
  if (before && (keep === "byte" || before.grid.isAtEnd)) made.grid.moveToOffset(before.grid.offset);
  else if (before) {
    const line = wanted.map((path) => made.lineAt(path)).find((index) => index >= 0);
    made.grid.cursor = Math.min(cursor, Math.max(0, made.message.size - 1));
    if (line !== undefined) made.selectLine(line);
  } else if (origin.exercise && view.firstProblem !== null) made.grid.moveTo(view.firstProblem);
  else {
    const error = made.message.lines.findIndex((/** @type {unknown} */ _, /** @type {number} */ line) => made.message.kind(line) === ERROR);
    if (!made.selectMark() && error >= 0) made.tree.reveal(error);
  }
  editor.attach(made);
  const { fragment, hidden } = ask("share", { draft });
  const isKept = keepFrame({
    fragment, hidden: Math.max(hidden, origin.overwritten ?? 0), notes: origin.notes, exercise: origin.exercise?.id, choice: origin.choice,
  });
  showStatus(view, isKept ? notes : [...notes, "The browser does not store this frame, so a reload loses it."]);

  const version = selectById("version");
  version.replaceChildren(...view.versions.map((number) => new Option(`v${number}`, String(number))));
  version.value = String(view.version);
  version.disabled = view.problems.length > 0 || view.versions.length < 2;
  selectById("reading").selectedIndex = readings.findIndex(([, reading]) => readingKey(reading) === readingKey(draft.reading));
  byId("secrets-label").hidden = !view.hasSecrets;
  byId("repair").hidden = !view.hasRepair;
  byId("undo").disabled = shown === 0;
  byId("reset").disabled = !isEdited;
  byId("redo").disabled = shown === steps.length - 1;
};

/** @param {Draft} one @param {Draft} other */
const isSame = (one, other) => JSON.stringify(one) === JSON.stringify(other);

const endGroup = () => { group = undefined; };

const cancelGroup = () => {
  if (!group) return;
  const { keep } = group;
  ({ steps, shown } = group);
  endGroup();
  draw(keep);
};

/**
 * Edits of one group are one step, and each is applied to the draft before the first. So a value that is rejected
 * leaves nothing of its first letters behind.
 * @param {Edit} edit @param {string} [name] That of its group. @returns {boolean} Whether it was possible.
 */
const apply = (edit, name = "") => {
  if (!name || group?.name !== name) group = { name, steps, shown, keep: edit.kind === "bytes" ? "byte" : "field" };
  const before = group.steps.slice(0, group.shown + 1), { origin, draft } = before[group.shown];
  // A byte after the last one replaces none.
  if (edit.kind === "bytes" && edit.at === draft.bytes.length) edit.delete = 0;
  try {
    /** @type {Step} */
    const step = { origin, ...(edit.kind === "repair" ? ask("repair", { draft }) : ask("edit", { draft, edit })) };
    if (edit.kind === "bytes") {
      const at = Number(edit.at);
      step.typed = [at, at + Number(edit.delete) + step.draft.bytes.length - draft.bytes.length];
    }
    if (isSame(step.draft, draft)) cancelGroup();
    else {
      [steps, shown] = [[...before, step], before.length];
      draw(group.keep);
    }
    if (!name) endGroup();
    return true;
  } catch (error) {
    try {
      cancelGroup();
    } finally {
      byId("status").prepend(element("p.error", { id: "refusal" }, `Not changed. ${reason(error)}`));
    }
    return false;
  }
};

const editor = new Editor(apply, endGroup, cancelGroup,
  (path) => ask("field", { draft: steps[shown].draft, path, secrets: byId("secrets").checked }));

/** @param {number} index */
const goTo = (index) => {
  if (index < 0 || index >= steps.length) return;
  shown = index;
  editor.endByte();
  draw("field");
  // A button that has become disabled cannot keep the focus.
  if (document.activeElement?.matches(":disabled")) panes?.tree.element.focus();
};

/** A failure is no step, so the one before it is the present step. */
const undo = () => goTo(current ? shown - 1 : shown);

/** Opens one frame of an input as the next step. @param {Opened[]} frames @param {Partial<Origin>} place */
const openFrame = (frames, { index = 0, choice = "", hash = "" }) => {
  const origin = { ...frames[index], frames, index, choice, hash };
  steps = [...steps.slice(0, shown + 1), { origin, draft: origin.draft, notes: [] }];
  shown = steps.length - 1;
  editor.endByte();
  draw("field");
};

/** Opens something, or shows why not. The frame before must not pass for it. @param {() => void} action */
const opening = (action) => {
  const before = { steps, shown };
  try {
    action();
  } catch (error) {
    ({ steps, shown } = before);
    current = undefined;
    endGroup();
    byId("undo").disabled = steps.length === 0;
    document.body.classList.remove("has-frame");
    byId("exercise").hidden = byId("frames").hidden = true;
    byId("failure").hidden = false;
    byId("failure").textContent = reason(error);
  }
};

/** @param {string} name */
const openSample = (name) => openFrame(ask("sample", { name }), { choice: name });
/** @param {string} hash */
const openLink = (hash) => openFrame(ask("link", { fragment: hash.slice(1) }), { hash });

// The fragment of the address names the frame, so this link must not change it.
byId("skip").addEventListener("click", (event) => {
  event.preventDefault();
  byId("content").focus();
});

const followLink = () => opening(() => {
  if (location.hash.length > 1) openLink(location.hash);
  else openSample(FIRST_SAMPLE);
});

/** Opens the frame that the tab had before a reload. Reset still leads to the start of an exercise. @param {Kept} kept */
const restore = ({ fragment, hidden, notes, exercise, choice }) => opening(() => {
  /** @type {Opened[]} */
  const [opened] = ask("link", { fragment }), [start] = exercise ? ask("link", { fragment: `exercise=${exercise}` }) : [opened];
  openFrame([{ ...start, notes, overwritten: hidden }], { choice, hash: location.hash });
  if (isSame(start.draft, opened.draft)) return;
  steps.push({ ...steps[0], draft: opened.draft });
  goTo(1);
});

/** @param {string} id */
const dialog = (id) => /** @type {HTMLDialogElement} */ (document.querySelector(`dialog#${id}`));

/** @param {Blob} input @param {string} name */
const openOwn = async (input, name) => {
  try {
    if (input.size > MAX_FILE) throw new Error(`The input has ${input.size} bytes, which is too much for the playground.`);
    const frames = ask("input", { bytes: [...new Uint8Array(await input.arrayBuffer())], name });
    opening(() => openFrame(frames, {}));
    dialog("own-dialog").close();
  } catch (error) {
    byId("own-failure").textContent = reason(error);
    if (!dialog("own-dialog").open) dialog("own-dialog").showModal();
  }
};

const share = () => {
  /** @type {{fragment: string, hidden: number}} */
  const { fragment, hidden } = ask("share", { draft: steps[shown].draft });
  byId("link").value = `${location.href.split("#")[0]}#${fragment}`;
  byId("share-remark").textContent = [
    hidden > 0 ? `Secrets are hidden: the link has the letter A for ${counted(hidden, "byte")}.` : "No secret was found in this frame.",
    "Names and records are in the link as they are.",
    location.protocol === "file:" ? "This site is on your machine; the part from # on works with any other copy of it." : "",
  ].join(" ");
  byId("copy").textContent = "Copy";
  dialog("share-dialog").showModal();
  byId("link").select();
};

const listen = () => {
  /** @type {(id: string, type: string, action: () => void) => void} */
  const on = (id, type, action) => byId(id).addEventListener(type, action);
  on("start", "change", () => {
    const { value } = byId("start");
    if (value) opening(() => (value.startsWith("#") ? openLink(value) : openSample(value)));
  });
  on("frames", "change", () => opening(() => {
    const { origin } = steps[shown];
    openFrame(origin.frames, { ...origin, index: selectById("frames").selectedIndex });
  }));
  on("own", "click", () => {
    byId("own-failure").textContent = byId("file").value = "";
    dialog("own-dialog").showModal();
  });
  on("paste", "click", () => openOwn(new Blob([byId("pasted").value]), ""));
  on("file", "change", () => { for (const file of byId("file").files ?? []) openOwn(file, file.name); });
  addEventListener("dragover", (event) => { if (event.dataTransfer?.types.includes("Files")) event.preventDefault(); });
  addEventListener("drop", (event) => {
    const file = event.dataTransfer?.files[0];
    if (!file) return;
    event.preventDefault();
    openOwn(file, file.name);
  });
  // Arrow keys go through the entries of a menu. Each is applied to the same draft, so that no values get lost.
  on("reading", "change", () => apply({ kind: "reading", reading: readings[selectById("reading").selectedIndex][1] }, "reading"));
  on("version", "change", () => apply({ kind: "version", version: Number(byId("version").value) }, "version"));
  for (const id of ["reading", "version"]) {
    on(id, "blur", endGroup);
    byId(id).addEventListener("keydown", ({ key }) => { if (key === "Escape") cancelGroup(); });
  }
  on("secrets", "change", () => draw("field"));
  // The button goes away with the mistake, and cannot keep the focus.
  on("repair", "click", () => { if (apply({ kind: "repair" })) panes?.tree.element.focus(); });
  on("undo", "click", undo);
  on("redo", "click", () => goTo(shown + 1));
  on("reset", "click", () => goTo(firstStep()));
  on("share", "click", share);
  on("copy", "click", async () => {
    byId("link").select();
    const isCopied = await navigator.clipboard?.writeText(byId("link").value).then(() => true, () => false);
    byId("copy").textContent = isCopied ? "Copied" : "Press Ctrl+C";
  });
  for (const button of document.querySelectorAll(".close")) button.addEventListener("click", () => button.closest("dialog")?.close());
  addEventListener("hashchange", followLink);
  addEventListener("keydown", (event) => {
    const key = event.key?.toLowerCase();
    // Text fields have their own undo.
    if (!(event.ctrlKey || event.metaKey) || !["z", "y"].includes(key) || document.activeElement?.matches("input:not([type=checkbox]), dialog *")) return;
    event.preventDefault();
    if (key === "z" && !event.shiftKey) undo();
    else if (current) goTo(shown + 1);
  });
};

const load = async () => {
  instance = await instantiate();
  /** @type {{samples: string[], exercises: Exercise[], readings: typeof readings}} */
  const menus = ask("menus");
  ({ readings, exercises } = menus);
  selectById("reading").append(...readings.map(([name]) => new Option(name)));
  /** @type {(label: string, isFromClient: boolean) => HTMLElement} */
  const samples = (label, isFromClient) => element("optgroup", { label }, ...menus.samples
    .filter((name) => name.startsWith("clients/") === isFromClient)
    .map((name) => new Option(name.replace(/^clients\/|\.\w+$/g, "").replaceAll("_", " "), name)));
  selectById("start").append(
    element("optgroup", { label: "Exercises" }, ...exercises.map(({ id, title }) => new Option(title, `#exercise=${id}`))),
    samples("Samples", false), samples("Frames of real clients", true));
  listen();
  const kept = keptFrame();
  if (kept) restore(kept);
  else followLink();
};

load().catch((error) => opening(() => { throw error; })).finally(() => byId("loading").remove());
