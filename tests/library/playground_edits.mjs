// Edits that are taken back, appended bytes and reloads in the playground. The argument is the directory of the site.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { browse } from "./chromium.mjs";

const page = await browse();
const loaded = () => page.until(() => !document.getElementById("loading"));
const open = (hash = "") => page.visit(pathToFileURL(join(process.argv[2], "playground.html")).href + hash).then(loaded);
const reload = () => page.reload().then(loaded);
const text = async (selector) => (await page.texts(selector)).join("\n");
const frame = () => page.run(() => steps[shown].draft.bytes);
const canUndo = () => page.run(() => !document.getElementById("undo").disabled);
const typeInto = async (field, value) => {
  await page.click(".line .name", field);
  await page.press("e");
  await page.type(value);
};
const convert = async (...versions) => {
  await page.run(() => document.getElementById("version").focus());
  for (const version of versions) await page.choose("#version", version);
  await page.click("#title");
};

try {
  await page.resize(1366, 768);
  await open();
  const original = await frame();

  // A rejected value, Escape and half a byte all leave the frame as it was, without a step to undo.
  await typeInto("Acks", "40000");
  assert.match(await text("#status"), /^Not changed/);
  assert.deepEqual(await frame(), original);
  await page.press("Enter");
  await typeInto("Acks", "1");
  assert.notDeepEqual(await frame(), original);
  await page.press("Escape");
  await page.click("#byte-116");
  await page.type("7");
  await page.press("Escape");
  await page.click("#byte");
  await page.run(() => document.getElementById("byte").select());
  await page.type("414");
  await page.press("Enter");
  assert.deepEqual([await frame(), await canUndo()], [original, false]);
  await typeInto("Acks", "1");
  await page.press("Enter");
  assert.match(await text(".line.selected"), /= 1/);
  await page.click("#undo");

  // Each visit to the menu is one step.
  await convert("10", "9", "8");
  await convert("7");
  await page.click("#undo");
  assert.match(await text("#title"), /^ProduceRequest v8/);
  await page.click("#undo");
  assert.deepEqual([await frame(), await canUndo()], [original, false]);

  // Each way to open another frame is a step, and Undo brings back the frame with all that is around it.
  const state = () => page.run(() => ({
    bytes: steps[shown].draft.bytes,
    hash: location.hash,
    menus: ["start", "frames"].map((id) => document.getElementById(id).value),
    texts: ["title", "status"].map((id) => document.getElementById(id).textContent),
    visible: ["frame", "frames", "exercise", "failure"].filter((id) => document.getElementById(id).offsetHeight > 0),
  }));
  const follow = (hash) => page.run((hash) => new Promise((resolve) => {
    addEventListener("hashchange", () => resolve(), { once: true });
    location.hash = hash;
  }), hash);
  const ways = [
    () => page.choose("#start", "#exercise=rebalance-2"),
    () => page.choose("#start", "clients/java_sasl_plain.bin"),
    () => page.run(() => Object.assign(document.getElementById("frames"), { selectedIndex: 2 }).dispatchEvent(new Event("change"))),
    () => follow("exercise=first-messages-1"),
    async () => {
      await page.click("#own");
      await page.send("Input.insertText", { text: "0000000e 0041 0000 00000000 0000 00 0201 00" });
      await page.click("#paste");
      await page.until(() => !document.querySelector("dialog[open]"));
    },
  ];
  const states = [await state()];
  for (const way of ways) {
    await page.click("#byte-7");
    await page.type("5a");
    states.push(await state());
    await way();
    states.push(await state());
    // Another frame is not an edit of the one before it.
    assert.deepEqual([await page.texts(".changed"), await page.run(() => document.getElementById("reset").disabled)], [[], true]);
  }
  for (const [button, expected] of [["#undo", states.slice(0, -1).reverse()], ["#redo", states.slice(1)]]) {
    for (const one of expected) {
      await page.click(button);
      assert.deepEqual(await state(), one);
    }
  }
  // Reset stays with the present frame, and a damaged link loses nothing.
  await page.click("#undo");
  await page.click("#reset");
  assert.deepEqual(await state(), states.at(-3));
  await page.click("#redo");
  await follow("exercise=lost");
  assert.deepEqual((await state()).visible, ["failure"]);
  await page.click("#undo");
  assert.deepEqual(await state(), states.at(-2));
  await open("#exercise=lost");
  assert.equal(await canUndo(), false);
  await open();

  // The cursor passes the last byte.
  await page.click(`#byte-${original.length - 1}`);
  await page.press("ArrowRight");
  await page.type("abcdef");
  await page.press("Backspace");
  assert.deepEqual(await frame(), [...original, 0xab, 0xcd]);

  await reload();
  assert.deepEqual(await frame(), [...original, 0xab, 0xcd]);
  assert.equal(await text("#notice"), "");
  await open();
  assert.deepEqual(await frame(), original);

  // It does so too if decompressed bytes follow.
  await page.choose("#start", "clients/franz_go_produce_gzip.bin");
  const compressed = await frame();
  await page.click("#byte-0");
  await page.press("End");
  await page.type("7f");
  assert.deepEqual(await frame(), [...compressed, 0x7f]);

  // The hint has a value, and the help its bytes.
  await page.choose("#start", "metadata_response_v12_wrong_count.bin");
  assert.match(await text("#status"), /help: write 02 at 0x0065/);

  // A password is not stored, even while it is shown.
  await page.choose("#start", "clients/java_sasl_plain.bin");
  await page.run(() => Object.assign(document.getElementById("frames"), { selectedIndex: 4 }).dispatchEvent(new Event("change")));
  await page.click("#secrets");
  assert.match(await text(".tree"), /alice-secret/);
  // It is hidden again when Undo returns to its frame.
  await page.choose("#start", "metadata_response_v12.bin");
  await page.click("#undo");
  assert.doesNotMatch(await text(".tree"), /alice-secret/);
  await page.click("#secrets");
  const stored = await page.run(() => [Object.values(sessionStorage).join(), localStorage.length, location.hash]);
  assert.deepEqual(stored.slice(1), [0, ""]);
  assert.match(Buffer.from(JSON.parse(stored[0]).fragment.split("bytes=")[1], "base64url").toString("latin1"), /alice\0A{12}/);
  for (let time = 0; time < 2; time += 1) {
    await reload();
    assert.match(await text("#title"), /^SaslAuthenticateRequest/);
    assert.match(await text("#notice"), /12 bytes of this frame became the letter A/);
  }

  // An exercise stays solved, and can be started again.
  await open("#exercise=rebalance-2");
  await typeInto("ErrorCode", "25");
  await reload();
  assert.match(await text("#status"), /^Solved/);
  await page.click("#reset");
  assert.match(await text("#status"), /^Not solved/);

  assert.deepEqual(page.problems, []);
  console.log("passed");
} finally {
  await page.close();
}
