// The address keeps the state of the viewer. The argument is a folder with the page and the report of java_errors.pcap,
// and the page of conversation.bin.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { browse } from "../library/chromium.mjs";

const page = await browse();
const loaded = () => page.until(() => document.querySelector(".list"));
const visit = async (file, hash = "") => {
  await page.visit(pathToFileURL(join(process.argv[2], file)).href + hash);
  await loaded();
};
const opens = (number) => page.until((number) => view?.message.entry.number === number && list.current?.number === number, number);
const hash = () => page.run(() => location.hash);
const text = async (selector) => (await page.texts(selector)).join("\n");
const state = () => page.run(() => ({
  filters: [...document.querySelectorAll(".filters :is(select, input)")].map((input) => (input.type === "checkbox" ? input.checked : input.value)),
  isDiagram: Boolean(document.querySelector(".list.sequence")),
  texts: [".status", ".list .selected", "#opened", ".line.selected"].map((selector) => document.querySelector(selector)?.textContent),
}));
const isInView = (selector) => page.run((selector) => {
  const found = document.querySelector(selector), { left, top, height } = found.getBoundingClientRect();
  return found.contains(document.elementFromPoint(left + 5, top + height / 2));
}, selector);
const filterApi = (value) => page.run((value) => {
  Object.assign(document.querySelector(".filters select"), { value }).dispatchEvent(new Event("input", { bubbles: true }));
}, value);

try {
  await page.resize(1366, 768);

  // A link as earlier releases wrote it. Another message replaces it in the address, and Back returns to it.
  const released = "#32:Responses%5B0%5D.TopicId";
  await visit("capture.html", released);
  await opens(32);
  assert.match(await text(".line.selected"), /^TopicId .*countries/);
  await page.click("#message-30");
  await opens(31);
  assert.equal(await hash(), "#31");
  await page.run(() => history.back());
  await opens(32);
  assert.equal(await hash(), released);
  assert.match(await text(".line.selected"), /^TopicId .*countries/);

  // A request and its response link to each other.
  for (const number of [31, 32]) {
    await page.click(".partner");
    await opens(number);
  }

  // A reload and a copy have the filters, the diagram, the message and the field.
  await filterApi("Produce");
  await page.click(".filters [type=checkbox]");
  await page.click(".line .name", "correlation_id");
  const asList = await state();
  await page.click(".filters button");
  const asDiagram = await state(), copy = await hash();
  assert.equal(copy, "#32:correlation_id?api=Produce&errors=only&view=sequence");
  await page.reload();
  await loaded();
  await opens(32);
  assert.deepEqual(await state(), asDiagram);
  await page.run(() => history.back());
  await page.until(() => !document.querySelector(".list.sequence"));
  assert.deepEqual(await state(), asList);
  await visit("capture.html", copy);
  await opens(32);
  assert.deepEqual(await state(), asDiagram);

  // A typed text is one step back, and can have the signs of an address.
  await visit("capture.html", "#136");
  await opens(136);
  await page.click(".filters [type=search]");
  await page.type("a?text=&#%");
  await page.reload();
  await loaded();
  assert.equal(await page.run(() => list.search.value), "a?text=&#%");
  await page.run(() => history.back());
  await page.until(() => list.search.value === "");

  // A filter hides the open message for a while.
  await filterApi("ApiVersions");
  assert.deepEqual(await page.texts(".list .selected"), []);
  assert.match(await text(".filtered-out"), /filter hides message 136/);
  await filterApi("");
  assert.equal(await text(".filtered-out"), "");
  assert.equal(await text(".list .selected .number"), "136");
  assert.ok(await isInView(".list .selected"));

  // It also says so if it hides the request that a response links to.
  await visit("capture.html", "#32?errors=only");
  await opens(32);
  await page.click(".partner");
  await opens(31);
  assert.match(await text(".filtered-out"), /filter hides message 31/);
  assert.ok(await isInView(".filtered-out"));
  await page.click(".partner");
  await opens(32);
  assert.equal(await text(".filtered-out"), "");

  // What the page lacks is named.
  assert.equal(await text(".missing"), "");
  for (const [address, expected] of [["#99999", /no message 99999/], ["#32:Lost%", /no field Lost%/], ["#32?api=Lost", /No message has api Lost/]]) {
    await visit("capture.html", address);
    await page.until(() => document.querySelector(".missing").textContent);
    assert.match(await text(".missing"), expected);
    assert.ok(await isInView(".missing"));
  }
  await page.click(".list .rows .row:nth-child(8)");
  await page.until(() => !document.querySelector(".missing").textContent);

  await visit("frames.html", "#1");
  await opens(1);
  await page.click(".partner", "Response");
  await page.until(() => view.message.entry.response && view.message.entry.id === messages[0].id);

  // A link to evidence works a second time, and the evidence links back.
  await visit("report.html");
  assert.deepEqual(await page.texts(".opened"), []);
  for (let time = 0; time < 2; time += 1) {
    await page.click('.finding a[href^="#32"]');
    await opens(32);
    await page.until(() => {
      const { top, bottom } = document.querySelector(".opened").getBoundingClientRect();
      return top >= 0 && bottom <= innerHeight;
    });
    await page.run(() => scrollTo(0, 0));
  }
  await page.click(".to-finding");
  await page.until(() => document.querySelector(":target")?.closest(".finding").querySelector('a[href^="#32"]'));
  assert.ok(await isInView(":target"));

  // Back closes the message, and Forward brings it into the window again.
  await visit("report.html");
  await page.click('.finding a[href^="#32"]');
  await opens(32);
  await page.run(() => history.back());
  await page.until(() => !view);
  await page.run(() => history.forward());
  await opens(32);
  await page.until(() => document.querySelector(".opened").getBoundingClientRect().bottom <= innerHeight);
  await visit("report.html", "#31");
  await opens(31);
  assert.deepEqual(await page.texts(".to-finding"), []);

  // A message that is selected in the list of a report opens in the window, and the list stays there for the next one.
  for (const [width, height] of [[390, 844], [800, 600], [1366, 768], [1920, 1080]]) {
    await page.resize(width, height);
    await visit("report.html");
    await page.click("#message-1");
    await opens(14);
    for (const selector of [".list .selected", "#opened", ".line.selected", ".byte.selected"]) {
      assert.ok(await isInView(selector), `${selector} at ${width}`);
    }
    const scrolled = await page.run(() => scrollY);
    await page.press("ArrowDown");
    await opens(15);
    assert.equal(await page.run(() => scrollY), scrolled);
  }

  assert.deepEqual(page.problems, []);
} finally {
  await page.close();
}
console.log("passed");
