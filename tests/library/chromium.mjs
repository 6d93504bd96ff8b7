// Drives a headless Chromium through its DevTools protocol, over pipes.

import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Starts the browser with one page. `problems` collects the page's exceptions, dialogs and requests to a network. */
export async function browse() {
  const program = ["chromium", "chromium-browser", "google-chrome"].find((name) => spawnSync(name, ["--version"]).status === 0);
  if (!program) throw new Error("no Chromium");
  const profile = mkdtempSync(join(tmpdir(), "kdissect-browser-"));
  const browser = spawn(program, [
    "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
    "--disable-component-update", "--disable-sync", "--remote-debugging-pipe", `--user-data-dir=${profile}`,
    // It does not start as root otherwise.
    ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
  ], { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"] });
  const waiting = new Map(), problems = [];
  let last = 0, buffer = "", sessionId, loaded;
  const ended = new Promise((resolve) => browser.on("exit", resolve));
  browser.stdio[4].setEncoding("utf8").on("data", (text) => {
    const messages = (buffer + text).split("\0");
    buffer = messages.pop();
    for (const { id, method, params, result, error } of messages.map((message) => JSON.parse(message))) {
      if (id) waiting.get(id)(result, error);
      if (method === "Page.loadEventFired") loaded?.();
      if (method === "Runtime.exceptionThrown") problems.push(params.exceptionDetails.exception?.description);
      if (method === "Network.requestWillBeSent" && !/^(file|about|data):/.test(params.request.url)) problems.push(params.request.url);
      if (method === "Page.javascriptDialogOpening") {
        problems.push(`dialog: ${params.message}`);
        send("Page.handleJavaScriptDialog", { accept: false });
      }
    }
  });
  const send = (method, params = {}) => new Promise((resolve, reject) => {
    waiting.set(last += 1, (result, error) => (error ? reject(new Error(`${method}: ${error.message}`)) : resolve(result)));
    browser.stdio[3].write(`${JSON.stringify({ id: last, method, params, sessionId })}\0`);
  });
  const { targetId } = await send("Target.createTarget", { url: "about:blank" });
  ({ sessionId } = await send("Target.attachToTarget", { targetId, flatten: true }));
  for (const domain of ["Page", "Runtime", "Network"]) await send(`${domain}.enable`);
  await send("Emulation.setFocusEmulationEnabled", { enabled: true });

  /** Runs a function in the page. */
  const run = async (action, ...values) => {
    const expression = `(${action})(...${JSON.stringify(values)})`;
    const { result, exceptionDetails } = await send("Runtime.evaluate", { expression, returnByValue: true, awaitPromise: true });
    if (exceptionDetails) throw new Error(`${expression}: ${exceptionDetails.exception?.description}`);
    return result.value;
  };
  const press = async (key, modifiers = 0) => {
    const text = key.length === 1 && modifiers === 0 ? key : undefined;
    await send("Input.dispatchKeyEvent", { type: "keyDown", key, text, modifiers });
    await send("Input.dispatchKeyEvent", { type: "keyUp", key, modifiers });
  };
  return {
    send, run, press, problems,
    resize: (width, height) => send("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: width < 600 }),
    /** Loads a page anew, even if only the fragment differs. */
    async visit(url) {
      for (const address of ["about:blank", url]) {
        await Promise.all([new Promise((resolve) => { loaded = resolve; }), send("Page.navigate", { url: address })]);
      }
    },
    reload: () => Promise.all([new Promise((resolve) => { loaded = resolve; }), send("Page.reload")]),
    /** Waits until a function is true in the page. The limit only keeps a failure from hanging. */
    async until(condition, ...values) {
      // After a click on a link, the old page can go away before it answers. The new one is asked next.
      const unlessNavigated = (error) => {
        if (!/target navigated|context was destroyed/.test(error.message)) throw error;
        return false;
      };
      for (let tries = 0; !(await run(condition, ...values).catch(unlessNavigated)); tries += 1) {
        if (tries > 3000) throw new Error(`never true: ${condition}`);
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    },
    /** Clicks the first element that matches a selector and has a text. */
    async click(selector, text = "") {
      const [x, y] = await run(async (selector, text) => {
        const find = () => [...document.querySelectorAll(selector)].find((found) => found.textContent.includes(text));
        find().scrollIntoView({ block: "nearest" });
        await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
        const box = find().getClientRects()[0];
        return [box.left + box.width / 2, box.top + box.height / 2];
      }, selector, text);
      for (const type of ["mousePressed", "mouseReleased"]) await send("Input.dispatchMouseEvent", { type, x, y, button: "left", clickCount: 1 });
    },
    async type(text) { for (const key of text) await press(key); },
    choose: (selector, value) => run((selector, value) => {
      Object.assign(document.querySelector(selector), { value }).dispatchEvent(new Event("change"));
    }, selector, value),
    texts: (selector) => run((selector) => [...document.querySelectorAll(selector)].map((found) => found.textContent), selector),
    async close() {
      sessionId = undefined;
      send("Browser.close");
      await ended;
      rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}
