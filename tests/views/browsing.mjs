// Browses the page of java_errors.pcap, whose path is the argument.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { browse } from "../library/chromium.mjs";

const [file] = process.argv.slice(2);
const page = await browse();
const visibleText = () => page.run(() => document.body.innerText);
const numbers = async (column) => (await page.texts(`.list .rows .${column}`)).map(Number);
try {
  // This is what a browser has while it reads a large file.
  const start = `${file}.start.html`;
  writeFileSync(start, readFileSync(file, "utf8").split("</main>")[0]);
  await page.resize(1366, 768);
  await page.visit(pathToFileURL(start).href);
  assert.match(await visibleText(), /Loading/);
  await page.visit(`${pathToFileURL(file)}#32`);
  await page.until(() => Boolean(document.querySelector(".line.selected")));
  assert.doesNotMatch(await visibleText(), /Loading|--where/);

  await page.click(".line.selected .name");
  for (const key of ["ArrowLeft", "ArrowLeft"]) await page.press(key);
  assert.match((await page.texts(".line.selected"))[0], /= partition 0 MESSAGE_TOO_LARGE/);
  for (let step = 0; step < 4; step += 1) await page.press("ArrowLeft");
  assert.match((await page.texts(".line.selected"))[0], /= "countries" MESSAGE_TOO_LARGE/);

  const all = await page.run(() => messages.map(({ number, size, latency }) => ({ number, size, latency: latency?.[0] })));
  for (const column of ["size", "latency"]) {
    for (const sign of [-1, 1]) {
      await page.click(".heading button", column);
      const expected = all.filter((one) => one[column] !== undefined).sort((a, b) => sign * (a[column] - b[column]));
      assert.deepEqual((await numbers("number")).slice(0, 5), expected.slice(0, 5).map(({ number }) => number));
      assert.equal(await page.run(() => list.shown[list.selected].number), 32);
    }
  }
  for (const first of [1, all.length]) {
    await page.click(".heading button", "time");
    assert.equal((await numbers("number"))[0], first);
  }

  // A sorted list reloads at its top, until a message is selected in it.
  const reload = async () => {
    await page.reload();
    await page.until(() => document.querySelector(".line"));
  };
  await page.click(".heading button", "size");
  const top = await numbers("number");
  assert.ok(!top.includes(32));
  await reload();
  assert.deepEqual([await numbers("number"), await page.run(() => view.message.entry.number)], [top, 32]);
  await page.click("#message-0");
  await page.press("End");
  await page.until(() => view.message.entry === list.shown.at(-1));
  const end = await numbers("number");
  await reload();
  assert.deepEqual(await numbers("number"), end);
  await page.run(() => { location.hash = "#?sort=-size"; });
  await page.until((number) => view.message.entry.number === number, top[0]);
  assert.deepEqual(await numbers("number"), top);

  // All bytes of a selected field come into view, or the first ones if they do not fit. If they are in view, nothing moves.
  await page.run(() => { location.hash = "#31"; });
  await page.until(() => view.message.entry.number === 31);
  for (const [width, height] of [[390, 844], [1920, 1080], [1366, 768]]) {
    await page.resize(width, height);
    const faults = await page.run(async () => {
      await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
      const { grid, message } = view, scroller = grid.element, faults = [];
      const isInView = (position) => {
        const box = document.getElementById(`byte-${position}`)?.getBoundingClientRect(), top = scroller.getBoundingClientRect().top;
        return box?.top >= top + grid.rows.head && box.bottom <= top + scroller.clientHeight + 2;
      };
      for (const line of message.lines.keys()) {
        const [start, end] = message.range(line);
        if (start === end || grid.rowOf(start) === grid.rowOf(end - 1)) continue;
        // The first row of the field is at the bottom of the view, or its last row is at the top.
        for (const [top, row] of [[0, grid.rowOf(start)], [scroller.scrollHeight, grid.rowOf(end - 1)]]) {
          scroller.scrollTop = top;
          grid.rows.reveal(row);
          const before = scroller.scrollTop, wasInView = isInView(start) && isInView(end - 1);
          view.selectLine(line);
          const fits = (grid.rowOf(end - 1) - grid.rowOf(start) + 1) * grid.rows.height <= scroller.clientHeight - grid.rows.head;
          const hasJumped = wasInView && Math.abs(scroller.scrollTop - before) > 3;
          if (!isInView(start) || (fits && !isInView(end - 1)) || hasJumped) faults.push(`${message.path(line)} from row ${row}`);
        }
      }
      return faults;
    });
    assert.deepEqual(faults.slice(0, 3), [], `${faults.length} faults at ${width}`);
  }

  // A pointer that rests on the tree does not scroll the bytes away from what the keys select. One that moves does.
  const settle = () => page.run(() => new Promise((resolve) => setTimeout(resolve, 300)));
  await page.click(".line .name", "correlation_id");
  await page.press("End");
  await settle();
  assert.deepEqual([await page.texts(".byte.selected"), await page.texts(".byte.lit")], [["00"], []]);
  await page.send("Input.dispatchMouseEvent", { type: "mouseMoved", x: 200, y: 600 });
  await page.until(() => document.querySelector(".byte.lit"));

  // A pointer on the bytes leaves the selected field in the tree.
  const moved = await page.run(() => {
    const { tree, grid } = view, before = tree.element.scrollTop;
    grid.element.scrollTop = 0;
    grid.rows.render();
    grid.element.querySelector(".byte").dispatchEvent(new PointerEvent("pointermove", { bubbles: true }));
    return [before > 0, tree.element.scrollTop - before, document.querySelectorAll(".byte.lit").length > 0];
  });
  assert.deepEqual(moved, [true, 0, true]);

  // The last of many rows comes into view as exactly as the first.
  const below = await page.run(() => {
    const { rows, element } = view.grid;
    rows.build = () => Object.assign(document.createElement("div"), { className: "row" });
    rows.reset(20000);
    rows.reveal(19999);
    return rows.made.get(19999).getBoundingClientRect().bottom - element.getBoundingClientRect().bottom;
  });
  assert.ok(below <= 0 && below > -10, `${below} px`);

  // An ApiVersions response is large enough to open folded.
  await page.run(() => { location.hash = "#2"; });
  await page.until(() => document.querySelector(".tree").textContent.includes("= Metadata "));
  assert.deepEqual(await page.texts(".tree .error"), []);

  await page.click(".filters [type=search]");
  await page.type("orders");
  assert.doesNotMatch(await visibleText(), /--where/);
  await page.type(" > 400ms");
  assert.match(await visibleText(), /searches for text.*--where/);
  assert.deepEqual(page.problems, []);
} finally {
  await page.close();
}
console.log("passed");
