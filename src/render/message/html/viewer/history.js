// Writes the address of the page.

/** Browsers ignore a page that changes its address as fast as a key repeats, so that waits until the key is released. */
let isKeyHeld = false, postponed;

/** Sets the fragment, in a new entry of the history if `isNewEntry`. Such entries have a state, unlike typed ones. */
const writeAddress = (hash, isNewEntry = false) => {
  postponed = isKeyHeld ? hash : undefined;
  if (isKeyHeld || hash === location.hash) return;
  history[isNewEntry ? "pushState" : "replaceState"](true, "", location.href.split("#")[0] + hash);
};

addEventListener("keydown", ({ repeat }) => { isKeyHeld = repeat; }, { capture: true });
for (const type of ["keyup", "blur"]) {
  addEventListener(type, () => {
    isKeyHeld = false;
    if (postponed !== undefined) writeAddress(postponed);
  });
}
