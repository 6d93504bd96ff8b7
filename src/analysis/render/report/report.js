// Tables are sorted by the column whose heading is pressed. Numbers begin with the largest.

for (const table of document.querySelectorAll("table.sortable")) {
  const body = table.tBodies[0], headings = [...table.tHead.rows[0].cells];
  if (body.rows.length < 2) continue;
  const valueOf = (row, column) => {
    const cell = row.cells[column];
    const text = cell.dataset.value ?? cell.textContent;
    return cell.classList.contains("right") ? parseFloat(text || "-1") : text;
  };
  headings.forEach((heading, column) => {
    const button = document.createElement("button");
    button.type = "button";
    button.append(...heading.childNodes);
    heading.append(button);
    button.addEventListener("click", () => {
      const isNumber = heading.classList.contains("right");
      const last = heading.getAttribute("aria-sort");
      const isUp = last ? last === "descending" : !isNumber;
      for (const other of headings) other.removeAttribute("aria-sort");
      heading.setAttribute("aria-sort", isUp ? "ascending" : "descending");
      const compare = (a, b) => (typeof a === "number" ? a - b : a.localeCompare(b));
      const rows = [...body.rows].sort((a, b) =>
        // The sum of the others stays at the end.
        a.classList.contains("others") - b.classList.contains("others")
        || (isUp ? 1 : -1) * compare(valueOf(a, column), valueOf(b, column)));
      body.append(...rows);
    });
  });
}
