// A student's first minutes in the site. The arguments are the directory of the site, and that of the samples.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { browse } from "./chromium.mjs";

const [site, samples] = process.argv.slice(2);
const page = await browse();
const open = (file, fragment = "") => page.visit(pathToFileURL(join(site, file)).href + fragment);
/** The texts of the elements that are wholly in the window, and that nothing covers. */
const seen = (selector) => page.run(async (selector) => {
  await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
  return [...document.querySelectorAll(selector)].filter((found) => {
    const box = found.getBoundingClientRect();
    return box.bottom <= innerHeight && found.contains(document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2));
  }).map((found) => found.textContent);
}, selector);
const title = async () => (await seen(".sample"))[0];
const point = async (selector, text) => {
  const [x, y] = await page.run((selector, text) => {
    const box = [...document.querySelectorAll(selector)].find((found) => found.textContent.includes(text)).getClientRects()[0];
    return [box.left + box.width / 2, box.top + box.height / 2];
  }, selector, text);
  await page.send("Input.dispatchMouseEvent", { type: "mouseMoved", x, y });
};
const drop = async (...files) => {
  const data = { items: [], files: files.map((file) => join(samples, file)), dragOperationsMask: 1 };
  for (const type of ["dragEnter", "dragOver", "drop"]) await page.send("Input.dispatchDragEvent", { type, x: 600, y: 400, data });
};

try {
  for (const [width, height] of [[390, 844], [1366, 768]]) {
    await page.resize(width, height);
    for (const file of ["index.html", "api/Fetch.html", "api/Produce.html", "api/DescribeTransactions.html"]) {
      await open(file);
      assert.ok((await seen(".byte")).length >= 18, `bytes of ${file} at ${width}`);
      assert.ok(await page.run((width) => document.documentElement.scrollWidth <= width, width), `width of ${file}`);
    }
    assert.equal((await seen(".byte")).join(""), "0000000e0041000000000000000000020100");
  }

  // On the front page, bytes and fields light each other up.
  await open("index.html");
  assert.equal((await seen(".ways a")).length, 3);
  assert.ok((await seen(".top a")).includes("Dissect"));
  assert.deepEqual(await seen(".lit"), []);
  await point(".line .name", "request_api_key");
  assert.deepEqual(await seen(".byte.lit"), ["00", "00"]);
  await point("#request-byte-9", "");
  assert.match((await seen(".line.lit")).join(), /^correlation_id/);

  // The sample and the version. Each stays when the other is switched.
  await open("api/Fetch.html");
  const smallest = await title();
  await page.click("#sample-switch button", "Realistic");
  assert.notEqual(await title(), smallest);
  assert.ok((await seen("#realistic-request .byte")).length >= 64);
  await page.click("#version-switch a", "v4");
  await page.until(() => document.title.startsWith("Fetch v4") && document.readyState === "complete");
  assert.match(await title(), /^FetchRequest v4,/);
  assert.deepEqual(await seen(".part h2"), ["Realistic request"]);
  await page.click("#sample-switch button", "Smallest");
  assert.deepEqual(await seen(".part h2"), ["Request"]);

  // So does the selected field. A version that lacks it says so, and passes it on.
  await open("api/Fetch-v12.html", "#request:MaxWaitMs");
  await page.click("#request .line .name", "SessionEpoch");
  for (const [version, selector] of [["v11", ".line.selected"], ["v4", ".missing"], ["v13", ".line.selected"]]) {
    await page.click("#version-switch a", version);
    await page.until((version) => document.title.startsWith(`Fetch ${version} `) && document.readyState === "complete", version);
    assert.match((await seen(`#request ${selector}`)).join(), /SessionEpoch/, version);
  }

  await open("api/Produce.html");
  assert.match((await seen(".refusal")).join(), /Kafka would reject it/);

  // Addresses lead to what is hidden at first.
  await open("api/Fetch-v12.html", "#realistic-response");
  assert.match(await title(), /^FetchResponse v12,/);
  await open("api/Fetch-v12.html", "#realistic-request:MaxWaitMs");
  assert.match((await seen("#realistic-request .line.selected")).join(), /^MaxWaitMs/);
  await open("api/Fetch.html", "#errors");
  assert.deepEqual(await seen("#errors"), ["Errors"]);

  // A capture, then another file on top of it, then one that has no bytes of Kafka.
  await drop("captures/java_errors.pcap");
  await page.until(() => document.getElementById("result")?.contentDocument.querySelector(".list .row.error"));
  assert.deepEqual(await seen("#opened-file b"), ["java_errors.pcap"]);
  // Its findings lead to their messages.
  const number = await page.run(() => {
    const link = document.getElementById("result").contentDocument.querySelector(".findings details[open] a");
    link.click();
    return link.textContent;
  });
  await page.until(() => document.getElementById("result").contentDocument.querySelector(".list .selected.error"));
  assert.equal(`#${await page.run(() => document.getElementById("result").contentDocument.querySelector(".list .selected .number").textContent)}`, number);
  await page.run(() => document.getElementById("result").contentDocument.querySelector(".to-finding").click());
  await page.until(() => document.getElementById("result").contentWindow.location.hash === "#finding-0");

  // The filter finds what --grep finds: ten messages, most of them compressed, have this key and the end of
  // this value.
  await drop("captures/java_codecs.pcap");
  await page.until(() => document.getElementById("result")?.contentDocument.querySelector(".list")?.textContent.includes("order-service-none"));
  for (const [text, count] of [["ORDER-1002", 10], ["a-103", 10], ["len=", 0]]) {
    await page.run((text) => {
      const search = document.getElementById("result").contentDocument.querySelector(".filters input[type=search]");
      Object.assign(search, { value: text }).dispatchEvent(new Event("input", { bubbles: true }));
    }, text);
    await page.until(() => !document.getElementById("result").contentDocument.querySelector(".status").textContent.includes("searching"));
    assert.match(await page.run(() => document.getElementById("result").contentDocument.querySelector(".status").textContent), new RegExp(`^${count} of`), text);
  }

  // The files of a broker are detected by their names, also the first of several.
  for (const [files, expected] of [
    [["00000000000000000004.index"], "OffsetIndexEntry"],
    [["00000000000000000004.timeindex", "00000000000000000004.log"], "TimeIndexEntry"],
    [["leader-epoch-checkpoint"], "epoch"],
    [["00000000000000000004.snapshot"], "ProducerEntries"],
  ]) {
    await drop(...files.map((file) => `payments-0/${file}`));
    await page.until((name) => {
      const result = document.getElementById("result")?.contentDocument;
      return result?.querySelector("h1")?.textContent === name && !result.querySelector(".loading");
    }, files[0]);
    const shown = await page.run(() => document.getElementById("result").contentDocument.querySelector("main").innerText);
    assert.ok(shown.includes(expected) && !/malformed|Metadata|snappy/.test(shown), shown);
  }

  await drop("heartbeat_request_v4.hex");
  await page.until(() => document.getElementById("result")?.contentDocument.querySelector("h2")?.textContent.includes("HeartbeatRequest"));
  await page.run(() => document.getElementById("result").contentDocument.querySelector(".line .link").click());
  await page.until(() => document.getElementById("result").contentDocument.querySelector(".line.selected"));
  await page.click("#opened-file button");
  assert.deepEqual(await seen("#errors"), ["Errors"]);
  await drop("../LICENSE-MIT");
  await page.until(() => document.querySelector("#status.error"));

  await open("playground.html");
  await page.until(() => !document.getElementById("loading"));
  await drop("heartbeat_request_v4.hex");
  await page.until(() => document.getElementById("title").textContent.startsWith("HeartbeatRequest v4"));
  await drop("payments-0/00000000000000000004.index");
  await page.until(() => document.getElementById("own-failure").textContent.includes("broker's file"));
  assert.match((await page.texts("#title"))[0], /^HeartbeatRequest v4/);

  await open("types.html", "#encode");
  await page.click("#typed");
  await page.type("300");
  await page.until(() => document.getElementById("encodings").textContent.includes("01 2c") || document.getElementById("encoder-status").textContent);
  assert.deepEqual(await page.texts("#encoder-status"), [""]);
  assert.equal((await seen("#encodings a"))[0], "int16");
  await page.type("0".repeat(18));
  await page.until(() => document.getElementById("encoder-status").textContent.includes("int64"));
  assert.deepEqual(await seen("#encodings a"), []);

  assert.deepEqual(page.problems, []);
  console.log("passed");
} finally {
  await page.close();
}
