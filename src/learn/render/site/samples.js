
// Switches the page of an API between its smallest and its realistic messages. Without script, it shows both.
for (const page of document.querySelectorAll("article.api")) {
  const buttons = page.querySelectorAll("#sample-switch button");
  const sampleOf = (id) => (id.startsWith("realistic") || id === "error-response" ? "realistic" : "smallest");

  /** The field that the address names is kept in another version, or else the sample. */
  const linkVersions = (hash = location.hash) => {
    const kept = hash.includes(":") ? hash : page.dataset.sample === "realistic" ? "#realistic" : "";
    for (const link of document.querySelectorAll("#version-switch a, #versions + .facts + .wide td:first-child a")) {
      link.href = link.href.split("#")[0] + kept;
    }
  };

  const choose = (sample) => {
    const isRealistic = sample === "realistic";
    page.dataset.sample = sample;
    for (const button of buttons) button.setAttribute("aria-pressed", String(button.value === sample));
    linkVersions();
    for (const link of page.querySelectorAll("[data-part]")) link.hash = (isRealistic ? "realistic-" : "") + link.dataset.part;
  };

  /** Shows the sample that the address names. The browser could not scroll to a part while that was hidden. */
  const followAddress = () => {
    const id = location.hash.slice(1), part = document.getElementById(id);
    linkVersions();
    if (id === "realistic") choose("realistic");
    if (!part?.matches(".part")) return;
    choose(sampleOf(id));
    part.scrollIntoView();
  };

  for (const button of buttons) {
    button.addEventListener("click", () => {
      history.replaceState(null, "", location.href.split("#")[0] + (button.value === "realistic" ? "#realistic" : ""));
      choose(button.value);
    });
  }
  page.addEventListener("reveal", ({ target }) => choose(sampleOf(target.dataset.message)));
  page.addEventListener("address", ({ detail }) => linkVersions(detail));
  addEventListener("hashchange", followAddress);
  page.querySelector("#sample-switch").hidden = false;
  choose("smallest");
  followAddress();
}
