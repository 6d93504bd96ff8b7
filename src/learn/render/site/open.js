
// Opens a file that is dropped on a page. It is shown over that page, because the way to another one would lead
// through the browser's storage, and a capture can hold secrets.

let moduleLoaded;
/** Loads module.js, which is large, when it is first needed. It defines `instantiate` and `call`. */
const loadModule = () => moduleLoaded ??= new Promise((resolve, reject) => {
  const script = document.createElement("script");
  script.src = `${document.querySelector(".search").dataset.root}module.js`;
  script.onload = resolve;
  script.onerror = () => {
    moduleLoaded = undefined;
    reject(new Error("This copy of the site cannot dissect files: module.js could not be loaded."));
  };
  document.head.append(script);
});

/** Dissects a `Blob`, and shows the result in a dialog that fills the window. A broker's files are detected by `name`. */
const openInput = async (input, name, title = name) => {
  const status = made("p", { id: "status", role: "status" }, "Dissecting …");
  const close = made("button", { type: "button", onclick: () => dialog.close() }, "Close");
  const dialog = made("dialog", { id: "opened-file", ariaLabel: title, onclose: () => dialog.remove() },
    made("header", {}, made("b", {}, title), close), status);
  // A file that was dropped on the last result belongs to that window, and could not be read once it is gone.
  const blob = new Blob([input]);
  document.getElementById("opened-file")?.remove();
  document.body.append(dialog);
  dialog.showModal();
  try {
    await loadModule();
    // Each input has an instance of its own, so that its memory is released.
    const exports = await instantiate();
    const srcdoc = call(exports, exports.dissect, new Uint8Array(await blob.arrayBuffer()), new TextEncoder().encode(name));
    const frame = made("iframe", { id: "result", title: "Result", srcdoc, onload: () => adopt(frame.contentWindow) });
    status.textContent = "";
    dialog.append(frame);
  } catch (error) {
    status.className = "error";
    status.textContent = error instanceof WebAssembly.RuntimeError ? "The input is too large for the browser." : error.message;
  }
};

/** Prepares the window of a result, whose events do not reach the page around it. */
const adopt = (result) => {
  acceptFiles(result);
  result.addEventListener("keydown", (event) => {
    if (event.key === "Escape" && !event.target.matches("input, select")) document.getElementById("opened-file").close();
  });
};

const acceptFiles = (target) => {
  const mark = (isDragging) => document.body.classList.toggle("dragging", isDragging);
  target.addEventListener("dragover", (event) => {
    if (!event.dataTransfer.types.includes("Files")) return;
    event.preventDefault();
    mark(true);
  });
  target.addEventListener("dragleave", ({ relatedTarget }) => { if (!relatedTarget) mark(false); });
  target.addEventListener("drop", (event) => {
    const { files } = event.dataTransfer;
    mark(false);
    if (files.length === 0) return;
    event.preventDefault();
    const { name } = files[0];
    openInput(files[0], name, files.length === 1 ? name : `${name} (only the first of ${files.length} files)`);
  });
};
acceptFiles(window);
