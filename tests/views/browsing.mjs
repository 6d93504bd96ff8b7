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
