// The sequence diagram of java_errors.pcap, whose page is the argument, on a projector and on paper.

import assert from "node:assert/strict";
import { pathToFileURL } from "node:url";
import { browse } from "../library/chromium.mjs";

const page = await browse();
const boxes = (selector) => page.run((selector) => [...document.querySelectorAll(selector)].map((found) => found.getBoundingClientRect().toJSON()), selector);
try {
  await page.resize(1024, 768);
  await page.visit(`${pathToFileURL(process.argv[2])}#32`);
  await page.until(() => document.querySelector(".line.selected"));
  await page.click(".filters button");
  const [[list], [tree], [line], [panel]] = await Promise.all([".list", ".tree", ".line.selected", ".panel"].map(boxes));
  assert.ok(list.height >= 200 && panel.height >= 120 && panel.bottom <= 768, `list of ${list.height} px, panel of ${panel.height} px`);
  assert.ok(line.top >= tree.top && line.bottom <= tree.bottom + 1);

  // A browser announces printing while the page still has the width of the window, and runs no script afterwards.
  const A4 = 688;
  await page.resize(1920, 1080);
  await page.run(() => {
    dispatchEvent(new Event("beforeprint"));
    list.rows.render = () => {};
  });
  await page.send("Emulation.setEmulatedMedia", { media: "print" });
  await page.resize(A4, 1016);
  const [ends, arrows, latencies] = await Promise.all([".end", ".arrow", ".rows .latency"].map(boxes));
  assert.equal(arrows.length, await page.run(() => messages.length));
  assert.ok(latencies.every(({ width, right }) => width > 100 && right <= A4));
  assert.ok([...ends, ...arrows].every(({ right }) => right <= latencies[0].left));
  const broker = ends.at(-1);
  assert.ok(arrows.some(({ right }) => Math.abs(right - (broker.left + broker.width / 2)) < 2));
  assert.deepEqual(page.problems, []);
} finally {
  await page.close();
}
console.log("passed");
