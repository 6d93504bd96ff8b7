"use strict";

const byId = (id) => document.getElementById(id);

async function show(input) {
  const [status, frame] = [byId("status"), byId("result")];
  status.textContent = "Dissecting …";
  frame.hidden = true;
  try {
    // Each input has an instance of its own, so that its memory is released.
    const exports = await instantiate();
    frame.srcdoc = call(exports, exports.dissect, input);
    frame.hidden = false;
    status.textContent = "";
  } catch (error) {
    status.textContent = error instanceof WebAssembly.RuntimeError ? "The input is too large for the browser." : error.message;
  }
}

byId("input").addEventListener("submit", (event) => {
  event.preventDefault();
  show(new TextEncoder().encode(byId("text").value));
});
byId("file").addEventListener("change", async (event) => {
  const [file] = event.target.files;
  if (file) show(new Uint8Array(await file.arrayBuffer()));
});
