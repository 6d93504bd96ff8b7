// @ts-check
// Keeps the frame for a reload, in the storage of the tab. Browsers write that to disk, so it has no secrets.

/**
 * @typedef {object} Kept
 * @property {string} fragment That of the frame's link.
 * @property {number} hidden The number of secret bytes that were overwritten.
 * @property {string[]} notes
 * @property {string} [exercise]
 * @property {string} choice The entry of the menu that it comes from.
 */

const STORAGE_KEY = "kdissect-playground";

/** @param {Kept} kept @returns {boolean} Whether the browser allows it. */
const keepFrame = (kept) => {
  // Only this entry of the history gets the frame back. A link that is followed again opens its own.
  if (history.state === null) history.replaceState(Math.random(), "");
  try {
    sessionStorage.removeItem(STORAGE_KEY);
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ ...kept, entry: history.state }));
    return true;
  } catch {
    return false;
  }
};

/** @returns {Kept | undefined} */
const keptFrame = () => {
  try {
    const kept = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "{}");
    return kept.entry === history.state ? kept : undefined;
  } catch {
    return undefined;
  }
};
