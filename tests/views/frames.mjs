// Browses pages of frames in the folder that is the argument.

import assert from "node:assert/strict";
import { pathToFileURL } from "node:url";
import { browse } from "../library/chromium.mjs";

const [folder] = process.argv.slice(2);
const page = await browse();
const open = async (name) => {
  await page.visit(pathToFileURL(`${folder}/${name}.html`).href);
  await page.until(() => document.querySelector(".line"));
};
const moveTo = (x, y) => page.send("Input.dispatchMouseEvent", { type: "mouseMoved", x, y });
try {
  await page.resize(1366, 600);
  for (const [name, numbers, status] of [["filtered", ["2", "3"], "2 messages"], ["skipped", ["", "1", "", "2", "3"], "3 messages"]]) {
    await open(name);
    assert.deepEqual([await page.texts(".list .rows .number"), await page.texts(".status")], [numbers, [status]]);
    for (const [row, number] of numbers.entries()) {
      await page.click(`#message-${row}`);
      await page.until((row) => view.message.entry === list.shown[row], row);
      assert.match((await page.texts(".opened"))[0], number ? new RegExp(`frame ${number} at`) : /^skipped bytes/);
    }
  }
  await page.click("#message-2");
  await page.until(() => view.message.entry.leftover);
  await page.reload();
  await page.until(() => document.querySelector(".line"));
  assert.equal(await page.run(() => list.selected), 2);

  const isCut = () => {
    const { scrollHeight, clientHeight } = document.querySelector(".diagnosis");
    return scrollHeight > clientHeight + 1;
  };
  await page.resize(1366, 400);
  await open("malformed");
  await page.until(() => !document.querySelector(".diagnosis-box > button").hidden);
  assert.ok(await page.run(isCut));
  await page.click(".diagnosis-box > button", "Show all");
  assert.ok(!(await page.run(isCut)) && await page.run(() => view.tree.element.clientHeight > 200));
  await page.click(".diagnosis-box > button", "Show less");
  await page.resize(1366, 1600);
  await page.until(() => document.querySelector(".diagnosis-box > button").hidden);

  await page.resize(800, 800);
  await open("long");
  const line = await page.run(() => {
    view.selectLine(view.message.lines.length - 1);
    view.tree.element.scrollTop = 0;
    return document.getElementById("line-1").getBoundingClientRect().toJSON();
  });
  const scrolled = () => page.run(() => view.grid.element.scrollTop);
  const atSelection = await scrolled();
  await moveTo(line.left + 50, line.top + 5);
  await page.until((top) => view.grid.element.scrollTop < top, atSelection);
  await moveTo(1, 1);
  await page.until(() => view.tree.lit < 0);
  assert.ok(Math.abs(await scrolled() - atSelection) < 30);
  assert.deepEqual(page.problems, []);
  console.log("passed");
} finally {
  await page.close();
}
