// Opens a frame, a capture and the playground in Firefox. The argument is the directory with their pages.
// The steps run in a page around them, which posts the result, so that no driver is needed.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { text } from "node:stream/consumers";

/** Runs in Firefox. */
const steps = async () => {
  const frame = document.querySelector("iframe");
  const find = (selector, text = "") => [...frame.contentDocument.querySelectorAll(selector)].find((found) => found.textContent.includes(text));
  const shown = async (selector, text) => {
    // The limit only keeps a failure from hanging.
    for (let tries = 0; !(find(selector, text)?.getBoundingClientRect().height > 0); tries += 1) {
      if (tries > 1200) throw new Error(`${frame.contentWindow.location} never shows ${selector} with ${text}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    return find(selector, text);
  };
  const load = (action) => new Promise((resolve) => {
    frame.onload = resolve;
    action();
  });
  const reload = () => load(() => frame.contentWindow.location.reload());

  await load(() => { frame.src = "frame.html#correlation_id"; });
  await shown(".line.selected", "correlation_id");
  await shown(".byte.selected", "05");

  await load(() => { frame.src = "capture.html#32"; });
  await shown(".line.selected", "MESSAGE_TOO_LARGE");
  find(".filters button").click();
  find(".partner").click();
  await shown("#opened", "#31");
  await reload();
  await shown(".sequence .selected", "31");

  await load(() => { frame.src = "playground.html"; });
  (await shown(".line .name", "Acks")).click();
  Object.assign(find("#text"), { value: "1" }).dispatchEvent(new Event("input"));
  await shown(".line.changed", "Acks int16 = 1");
  await reload();
  await shown(".line", "Acks int16 = 1");
  return "passed";
};

const PAGE = `<!DOCTYPE html><iframe width="1200" height="700"></iframe>
<script>(${steps})().catch(String).then((body) => fetch("result", { method: "POST", body }));</script>`;

const server = createServer(async (request, response) => {
  const name = basename(request.url), file = join(process.argv[2], name);
  response.setHeader("Content-Type", name.endsWith(".js") ? "text/javascript" : "text/html");
  if (request.url === "/result") server.emit("result", await text(request));
  if (request.url === "/") response.end(PAGE);
  else if (request.url === `/${name}` && existsSync(file)) response.end(readFileSync(file));
  else response.writeHead(404).end();
});
await once(server.listen(0, "127.0.0.1"), "listening");
const { port } = server.address();

// As its proxy, the server also keeps Firefox's own requests from leaving the machine.
const preferences = {
  "network.proxy.type": 1,
  "network.proxy.http": "127.0.0.1",
  "network.proxy.http_port": port,
  "network.proxy.ssl": "127.0.0.1",
  "network.proxy.ssl_port": port,
  "network.proxy.failover_direct": false,
  "network.proxy.allow_bypass": false,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
  "network.trr.mode": 5,
};
const profile = mkdtempSync(join(tmpdir(), "kdissect-firefox-"));
writeFileSync(join(profile, "user.js"), Object.entries(preferences).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`).join(""));
const firefox = spawn("firefox-esr", ["--headless", "--no-remote", "--profile", profile, `http://127.0.0.1:${port}/`],
  { stdio: "ignore", env: { ...process.env, HOME: profile }, timeout: 600_000 });
const ended = once(firefox, "exit");
const [result] = await Promise.race([once(server, "result"), ended.then(() => ["Firefox has ended without a result"])]);
console.log(result);
firefox.kill();
await ended;
server.close();
server.closeAllConnections();
rmSync(profile, { recursive: true, force: true, maxRetries: 10 });
