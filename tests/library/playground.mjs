// What a student does in the playground, with mouse and keyboard. The argument is the directory of the site.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { browse } from "./chromium.mjs";

const CONTROL = 2;
const address = (file) => pathToFileURL(join(process.argv[2], file)).href;
const page = await browse();
const open = async (url) => {
  await page.visit(url);
  await page.until(() => !document.getElementById("loading"));
};
const text = async (selector) => (await page.texts(selector)).join("\n");
const share = async () => {
  await page.click("#share");
  const link = await page.run(() => document.getElementById("link").value);
  await page.click("#share-dialog .close");
  return link;
};
const bytesOf = (link) => Buffer.from(link.split("bytes=")[1], "base64url");

try {
  await page.resize(1366, 768);
  await open(address("playground.html"));
  assert.match(await text("#title"), /^ProduceRequest v11/);
  assert.equal(await text("#status"), "The frame is well-formed.");

  // A byte of a record: the tree follows, and the checksum no longer fits.
  await page.click("#byte-116");
  await page.type("4f");
  assert.deepEqual(await page.texts(".byte.changed"), ["4f"]);
  assert.match(await text(".line.changed"), /"Order-1"/);
  assert.match(await text("#status .error"), /crc/i);
  assert.ok(await page.run(() => document.getElementById("repair").hidden));
  await page.press("z", CONTROL);
  assert.equal(await text("#status"), "The frame is well-formed.");
  await page.press("Delete");
  assert.match(await text("#title"), /214 of 215 bytes/);
  await page.click("#reset");

  // A mistake of a sender has a repair. The damaged byte above had none.
  const offersRepair = () => page.run(() => !document.getElementById("repair").hidden);
  assert.equal(await offersRepair(), false);
  await page.click("#byte-3");
  await page.type("d7");
  assert.match(await text("#status"), /hint: size field is 215, expected 211/);
  await page.click("#repair");
  assert.equal(await text("#status"), "The frame is well-formed.");
  assert.deepEqual(await page.texts(".byte.changed"), ["00", "00", "00", "d3"]);
  assert.equal(await offersRepair(), false);
  await page.click("#reset");

  // A value: the lengths and the checksum follow.
  await page.click(".line .value", '"order-1"');
  await page.press("e");
  await page.type("order-1001");
  assert.match(await text("#title"), /218 bytes/);
  assert.equal(await text("#status"), "The frame is well-formed.");
  assert.deepEqual((await page.texts(".line.changed .name")).map((name) => name.split(" ")[0]),
    ["size", "length", "batchLength", "crc", "length", "key"]);
  await page.choose("#version", "8");
  assert.match(await text("#title"), /^ProduceRequest v8, request header v1/);

  // Only the student puts bytes into an address. Markup in them stays text.
  const markup = "<img src=x onerror=alert(1)></script><script>alert(2)</script>";
  await page.click(".line .name", "client_id");
  await page.press("e");
  await page.send("Input.insertText", { text: markup });
  const link = await share(), tree = await text(".line .field");
  assert.equal(await page.run(() => location.hash), "");
  await open(link);
  assert.equal(await text(".line .field"), tree);
  await page.click(".line .name", "client_id");
  assert.ok((await text(".line.selected")).includes(markup) && (await text(".panel")).includes(markup));
  const count = () => page.run(() => document.querySelectorAll("img, body script").length);
  assert.equal(await count(), 0);
  await open(address("playground.html") + "#exercise=<img/src/onerror=alert(3)>");
  assert.match(await text("#failure"), /^There is no exercise .*img\/src\/onerror/);
  assert.equal(await count(), 0);
  await open(link.slice(0, -10));
  assert.match(await text("#failure"), /^The link is damaged/);
  assert.equal(await page.run(() => document.getElementById("frame").offsetHeight), 0);

  // A password is neither on the page nor in a link, also when the frame is broken.
  await page.choose("#start", "clients/java_sasl_plain.bin");
  await page.run(() => Object.assign(document.getElementById("frames"), { selectedIndex: 4 }).dispatchEvent(new Event("change")));
  assert.doesNotMatch(await text("main"), /alice-secret/);
  await page.click("#secrets");
  assert.match(await text(".tree"), /alice-secret/);
  await page.click("#byte-5");
  await page.type("03");
  assert.doesNotMatch(bytesOf(await share()).toString("latin1"), /secret/);
  assert.match(await text("#share-remark"), /^Secrets are hidden/);

  // An exercise, on a phone.
  await page.resize(390, 844);
  await open(address("playground.html") + "#exercise=encoding-2");
  assert.match(await text("#status .error"), /key/);
  assert.doesNotMatch(await text("#status"), /crc/i);
  assert.ok(await page.run(() => {
    const byte = document.getElementById("byte-121"), status = document.getElementById("status");
    const { x, y, width, height } = byte.getBoundingClientRect();
    return scrollY === 0 && document.elementFromPoint(x + width / 2, y + height / 2) === byte && status.scrollHeight <= status.clientHeight;
  }));
  await open(address("playground.html") + "#exercise=first-messages-1");
  assert.match(await text("#status"), /^Not solved yet/);
  await page.click("#byte-50");
  await page.click("#byte");
  await page.run(() => document.getElementById("byte").select());
  await page.type("08");
  assert.deepEqual(await page.texts("#next-exercise"), []);
  assert.match(await text("#status"), /^Not solved yet/);
  await page.run(() => document.getElementById("byte").select());
  await page.type("07");
  assert.match(await text("#status"), /^Solved\./);
  assert.ok(await page.run(() => document.documentElement.scrollWidth <= 390));
  await page.click("#next-exercise");
  await page.until(() => document.getElementById("start").value === "#exercise=first-messages-2");
  assert.match(await text("#status"), /^Not solved/);

  // A link that is followed while typing: the next value goes into the field that is selected then.
  await page.resize(1366, 768);
  await page.click(".line .name", "correlation_id");
  await page.press("e");
  await page.run(() => { location.hash = "exercise=rebalance-2"; });
  await page.until(() => document.getElementById("title").textContent.startsWith("HeartbeatResponse"));
  assert.notEqual(await page.run(() => document.activeElement.id), "text");
  await page.click(".line .name", "ErrorCode");
  await page.press("e");
  await page.type("25");
  assert.match(await text("#status"), /^Solved\./);

  // The other page of the module.
  await page.visit(address("dissector.html"));
  await page.click("#text");
  await page.send("Input.insertText", { text: "0000000e 0041 0000 00000000 0000 00 0201 00" });
  await page.click("#input button");
  await page.until(() => document.getElementById("result")?.srcdoc.includes("DescribeTransactions"));

  assert.deepEqual(page.problems, []);
  console.log("passed");
} finally {
  await page.close();
}
