// The list of messages, as the file has it.

/** The element with the messages. In a report, it is one of several parts. */
const report = document.querySelector(".evidence");
const main = report ?? document.querySelector("main");
const entries = [];

/** The lines of a compressed text. */
const unpack = async (base64) => {
  const stream = new Blob([decoded(base64)]).stream().pipeThrough(new DecompressionStream("deflate"));
  return (await new Response(stream).text()).split("\n");
};

/** Reads the list. `load` of an entry gives its data and explanations; only one pack of them stays in memory. */
const readEntries = async () => {
  let lastNumber = 0;
  const add = (row, newWords, load) => {
    for (const word of JSON.parse(newWords)) words.push(word);
    const entry = { ...JSON.parse(row), load };
    // Bytes between frames get a fraction between the numbers of those, for the address and for sorting.
    if (entry.leftover) entry.number = (lastNumber + entry.number + 1) / 2;
    lastNumber = entry.number ?? lastNumber;
    if (entry.remark === undefined) entries.push(entry);
    // Remarks on log files are branches of a tree.
    else for (const line of entry.remark.split("\n")) entries.push({ remark: line.replace("+-- ", "") });
  };
  let last;
  for (const script of main.querySelectorAll(":scope > script[type]")) {
    const lines = script.textContent.split("\n");
    if (script.type !== "application/zlib") {
      add(lines[0], lines[3], async () => lines.slice(1, 3));
      continue;
    }
    const index = await unpack(lines[1]);
    for (let at = 0; at + 1 < index.length; at += 2) {
      add(index[at], index[at + 1], async () => {
        if (last?.script !== script) last = { script, data: unpack(lines[0]) };
        return (await last.data).slice(at, at + 2);
      });
    }
  }
};
