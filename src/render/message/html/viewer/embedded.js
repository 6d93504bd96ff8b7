// Gives panes to the messages within a page of prose, and follows links to their fields.

const linkTo = (message, path) => `#${message.entry.id}:${encodeURI(path)}`;

/** For the id of each message, a function that returns its panes. They are made when they are first needed. */
const embedded = new Map();

for (const place of document.querySelectorAll(".embedded")) {
  const [data, explanations, newWords] = place.querySelector("script").textContent.split("\n");
  words.push(...JSON.parse(newWords));
  const id = place.dataset.message, details = place.closest("details");
  let panes;
  const show = () => {
    if (panes) return panes;
    panes = new Panes(new Message({ id }, [data, explanations], `${id}-`));
    panes.onselect = () => {
      const path = panes.message.path(panes.selected), hash = path ? linkTo(panes.message, path) : `#${id}`;
      missing.remove();
      writeAddress(hash);
      place.dispatchEvent(new CustomEvent("address", { bubbles: true, detail: hash }));
    };
    place.append(panes.element);
    panes.grid.rows.measure();
    return panes;
  };
  embedded.set(id, () => {
    if (details) details.open = true;
    // The page may have hidden the message in another way.
    place.dispatchEvent(new Event("reveal", { bubbles: true }));
    return show();
  });
  if (details && !details.open) details.addEventListener("toggle", show);
  else show();
  addEventListener("beforeprint", () => panes?.fill());
  addEventListener("afterprint", () => panes?.grid.rows.render());
}

/** Says that no message has the field that the address names. */
const missing = element("p.missing", { role: "status" });

/** Selects the field that the address names, as in `#request:Topics[0].Name`. */
const follow = () => {
  let id, path;
  missing.remove();
  try {
    [, id, path] = /^#([^:]*):(.*)$/s.exec(decodeURI(location.hash)) ?? [];
  } catch {
    return;
  }
  if (!embedded.has(id)) return;
  // Some tagged fields only come with an error. A realistic sample lacks the fields of its empty arrays, and the
  // smallest one has an element in each.
  const others = [id === "realistic-response" ? "error-response" : id, id.replace("realistic-", "")];
  const found = [id, ...others].find((other) => embedded.get(other)?.().message.find(path) >= 0);
  const panes = embedded.get(found ?? id)();
  if (found) panes.selectLine(panes.message.find(path));
  else {
    missing.textContent = `This message has no field ${path}.`;
    panes.element.before(missing);
  }
  (found ? panes.element : missing).scrollIntoView({ block: "center" });
};
follow();
addEventListener("hashchange", follow);
// The browser ignores a link to the address that it already has.
document.addEventListener("click", ({ target }) => { if (target.closest("a")?.href === location.href) follow(); });
