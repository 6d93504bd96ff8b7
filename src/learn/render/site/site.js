"use strict";

/** Makes an element. Text is never parsed, so it cannot become markup. */
const made = (tag, properties, ...children) => {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
};

// The search. Its entries are in search.js, which is large, and only loaded when the search is used.
{
  const search = document.querySelector(".search");
  const [input, results] = search.children;
  /** The number of results that are shown, and of those of one kind that come before the other kinds. */
  const MOST = 40, MOST_OF_A_KIND = 4;

  const plain = (text) => text.toLowerCase().replace(/[^a-z0-9]/g, "");
  /** A word without its ending, so that "idempotence" finds "idempotent", and "tombstones" finds "tombstone". */
  const stem = (word) => word.replace(/^(.{4,}?)(ations?|ions?|ences?|ency|ent|ness|ing|ed|es|e|s)$/, "$1");

  /** An error's name without the ending that only its class has. */
  const errorStem = (name) => plain(name).replace(/(error|exception)+$/, "");
  const errorStems = (name, text) => [name, ...(/ Other names: (.*)\.$/.exec(text)?.[1].split(", ") ?? [])].map(errorStem);

  /** Of a question, only the subject counts. */
  const subjectOf = (query) => query.trim().toLowerCase()
    .replace(/^(what(['\u2019]?s| is| are| does)|which) (an? |the )?(?=-?[a-z0-9])/, "").replace(/(?<=[a-z0-9]) mean\??$/, "");

  /**
   * A line of a log without its level, which a process id or a time can follow: `ERROR 1 --- [main]`. In a question
   * that ends in it, such as `ERROR 35`, the number is a code.
   */
  const withoutLevel = (query) => (/^\D*\d+( mean)?\W*$/i.test(query) && !query.includes("---") ? query
    : query.replace(/\bERR(OR)?(?=:?\s+\d)/g, "").replace(/\berr(or)?(?=:?\s+\d+(\s+(---|\[)|[-/:.]\d))/gi, ""));

  /** The kinds of the entries with a number that is alone, or follows a word such as "error" anywhere in a sentence. */
  const numberedKinds = (subject) => {
    const [, alone] = /^#?(-?\d+)\??$/.exec(subject) ?? [];
    if (alone) return [`error ${alone}`, `API ${alone}`];
    const [, isApi, number] = /(?:(api[ _-]?key|\bapi|\bkey)|error[ _-]?code|\berr(?:or|code)?|\bcode)(?: number| no\.?| is)?[\s:=#"(]*(-?\d+|0x[\da-f]+)\b/
      .exec(subject) ?? [];
    return number ? [`${isApi ? "API" : "error"} ${Number(number)}`] : [];
  };

  /** A test for the errors that a query names, also by their exceptions, anywhere in a pasted line. */
  const namesError = (subject) => {
    const names = (subject.match(/\w+(exception|error)\b|[a-z]+(_[a-z]+)+/g) ?? []).map(errorStem);
    return ({ group, name, text }) => group === "error"
      && errorStems(name, text).some((stem, place) => names.includes(stem) || (place > 0 && stem === plain(subject)));
  };

  /** The request or response with a name such as `FetchResponse v12`, as a part of the page of its API or version. */
  const namedMessages = (all, bare) => {
    // The ending may still be being typed, or be that of a plural or of Java's class.
    const [, api, ending, version = ""] = /^(?:kafka)?(.+)(re[qs][a-z]*?)(?:s|data)?(v\d+)?$/.exec(bare) ?? [];
    const direction = ["request", "response"].find((word) => word.startsWith(ending));
    const page = direction && all.find((entry) => ["API", "version"].includes(entry.group) && entry.bare === api + version);
    return page ? [{ ...page, name: `${page.name} ${direction}`, address: `${page.address}#${direction}` }] : [];
  };

  let entries;
  const load = () => entries ??= new Promise((resolve) => {
    const script = Object.assign(document.createElement("script"), { src: `${search.dataset.root}search.js` });
    script.onload = () => resolve(ENTRIES.map(([name, kind, address, text]) =>
      ({ name, kind, address, text, bare: plain(name), group: /^\w+/.exec(kind)[0], all: `${name} ${kind} ${text}` })));
    document.head.append(script);
  });

  /** The entries that match: by name before by prose, and things before their many fields and versions. */
  const find = (all, query) => {
    const subject = subjectOf(query), words = subject.match(/(?<![a-z0-9])-\d+|[a-z0-9]+/g);
    const isNamed = namesError(subject), kinds = numberedKinds(subjectOf(withoutLevel(query)));
    const bare = words.join(""), abbreviation = new RegExp(`\\b${bare.toUpperCase()}\\b`);
    const beginning = (word) => new RegExp(`(?<![a-z0-9])${word}${/^-?\d+$/.test(word) ? "(?!\\d)" : ""}`, "i");
    const whole = words.map(beginning), stems = words.map(stem).map(beginning);
    const term = beginning(words.map(stem).join("[a-z]*[ -]"));
    const rank = (entry) => {
      const isDetail = entry.group === "field" || entry.group === "version";
      if (isNamed(entry)) return 0;
      // A line of a log has many numbers, and few of them are codes.
      if (kinds.includes(entry.kind)) return 0.5;
      if (entry.bare === bare) return isDetail ? 2 : 0;
      if (/[a-z]/.test(bare)) {
        if (entry.group === "glossary" && (term.test(entry.name) || abbreviation.test(entry.text))) return 1;
        if (entry.bare.startsWith(bare)) return isDetail ? 6 : 3;
        if (entry.bare.includes(bare)) return isDetail ? 7 : 4;
      } else if (whole[0].test(`${entry.name} ${entry.kind}`)) return isDetail ? 6 : 3;
      if (whole.every((word) => word.test(entry.all))) return isDetail ? 8 : 5;
      return stems.every((word) => word.test(entry.all)) ? 9 : -1;
    };
    const found = all.map((entry) => [rank(entry), entry]).filter(([place]) => place >= 0).sort((a, b) => a[0] - b[0]);
    const first = namedMessages(all, bare), later = [], counts = {};
    for (const [, entry] of found) {
      counts[entry.group] = (counts[entry.group] ?? 0) + 1;
      (counts[entry.group] <= MOST_OF_A_KIND ? first : later).push(entry);
    }
    return { found: [...first, ...later], patterns: [...whole, ...stems] };
  };

  /** The beginning of a text, or the part around the first word that matches if the name does not show it. */
  const excerpt = (name, text, patterns) => {
    const match = patterns.map((pattern) => pattern.exec(text)).find(Boolean);
    if (!match) return made("span", {}, text);
    const start = match.index < 70 || patterns[0].test(name) ? 0 : text.lastIndexOf(" ", match.index - 30) + 1;
    return made("span", {}, start > 0 ? "\u2026 " : "", text.slice(start, match.index), made("mark", {}, match[0]),
      text.slice(match.index + match[0].length));
  };

  const show = async () => {
    const all = await load();
    results.hidden = !plain(input.value);
    if (results.hidden) return;
    const { found, patterns } = find(all, input.value);
    results.replaceChildren(...found.slice(0, MOST).map(({ name, kind, address, text }) =>
      made("li", {}, made("a", { href: search.dataset.root + address },
        made("b", {}, name), " ", made("small", {}, kind), excerpt(name, text, patterns)))));
    if (found.length === 0) results.append(made("li", {}, "Nothing found"));
    if (found.length > MOST) results.append(made("li", {}, `${found.length - MOST} more; add a word to narrow the search`));
    results.scrollTop = 0;
  };

  input.addEventListener("input", show);
  input.addEventListener("focus", show);
  search.addEventListener("keydown", async (event) => {
    const links = [...results.querySelectorAll("a")];
    const at = links.indexOf(document.activeElement);
    if (event.key === "Escape") {
      input.value = "";
      results.hidden = true;
      input.focus();
    } else if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      event.preventDefault();
      (links[at + (event.key === "ArrowDown" ? 1 : -1)] ?? input).focus();
    } else if (event.key === "Enter" && at < 0) {
      await show();
      if (!results.hidden) results.querySelector("a")?.click();
    }
  });
  document.addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.target.matches("input, textarea, select, [contenteditable]")) return;
    event.preventDefault();
    input.focus();
  });
  // A result may be on the same page.
  document.addEventListener("click", ({ target }) => {
    if (target !== input) results.hidden = true;
  });

  input.value = new URLSearchParams(location.search).get("search") ?? "";
  if (input.value) show();
}
