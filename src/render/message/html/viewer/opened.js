// What is above the panes of the opened message: its title, its links, its notes and its diagnosis.

/** Gives each request and each response the other one as its `partner`, if the page has both. */
const pair = (messages) => {
  const byNumber = new Map();
  for (const entry of messages) {
    const request = byNumber.get(entry.responseTo), number = entry.numberInInput ?? entry.number;
    if (request) [entry.partner, request.partner] = [request, entry];
    if (!byNumber.has(number)) byNumber.set(number, entry);
  }
};

const partnerLink = ({ partner, responseTo }) => {
  if (partner) return element("a.partner", { href: `#${partner.number}` }, `${responseTo ? "Request" : "Response"} #${partner.number}`);
  return responseTo && element("span.remark", {}, "Its request is not in this page.");
};

/** The links to the findings that link to a message. */
const findingLinks = ({ number }) => [...document.querySelectorAll("[id^=finding-]")]
  .filter((finding) => [...finding.closest("article, details").querySelectorAll("a")].some(({ hash }) => readAddress(hash).number === number))
  .map((finding) => {
    // The title is between the severity and the id.
    const title = (finding.querySelector("summary") ?? finding).textContent.replace(/^\w+ | \(\S+\)$/g, "");
    return element("a.to-finding", { href: `#${finding.id}` }, `Finding: ${title}`);
  });

/** The text of the terminal, without the lines that only make room. */
const diagnosisOf = (text) => element("pre.diagnosis", { tabindex: 0 }, ...text.split("\n").filter((line) => line.trim() !== "|").map((line) => {
  const isMistake = /^(error|warning):|^ +\| +\^/.test(line), isCorrection = /^help:|^ +\| +[~+-]+( |$)/.test(line);
  return element(isMistake ? "b.wrong" : isCorrection ? "b.repaired" : "span", {}, `${line}\n`);
}));

/** Gives a diagnosis a button that shows all of it, while it does not fit. Many browsers hide their scroll bars. */
const expandable = (diagnosis) => {
  const button = element("button", { type: "button", "aria-expanded": "false", hidden: true });
  const box = element("div.diagnosis-box", {}, diagnosis, button);
  const update = () => {
    const isWhole = box.classList.contains("whole");
    button.hidden = !isWhole && diagnosis.scrollHeight <= diagnosis.clientHeight + 1 && diagnosis.scrollWidth <= diagnosis.clientWidth + 1;
    button.textContent = isWhole ? "\u25b4 Show less" : `\u25be Show all ${counted(diagnosis.childElementCount, "line")}`;
    button.setAttribute("aria-expanded", String(isWhole));
  };
  button.addEventListener("click", () => {
    box.classList.toggle("whole");
    update();
  });
  new ResizeObserver(update).observe(diagnosis);
  return box;
};

const articleOf = (entry, panes) => element("article.opened", { "aria-labelledby": "opened" },
  element("header", {}, element("h2", { id: "opened" }, entry.title), partnerLink(entry), ...findingLinks(entry)),
  ...(entry.notes ?? []).map((note) => element("p.remark", {}, note)),
  entry.diagnosis && expandable(diagnosisOf(entry.diagnosis)), panes.element);
