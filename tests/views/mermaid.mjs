// Reads a diagram from standard input, has Mermaid parse and draw it, and prints the texts of the picture as JSON.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const modules = join(process.env.MERMAID_DIR, "node_modules");
const { JSDOM } = createRequire(import.meta.url)(join(modules, "jsdom"));
const { window } = new JSDOM("<body></body>");
Object.assign(globalThis, { window, document: window.document, CSSStyleSheet: window.CSSStyleSheet });
// The simulated DOM has no layout.
window.SVGElement.prototype.getBBox = () => ({ x: 0, y: 0, width: 100, height: 16 });

// This build contains Mermaid's dependencies, so its version pins them too.
const { default: mermaid } = await import(pathToFileURL(join(modules, "mermaid/dist/mermaid.esm.mjs")));
const source = readFileSync(0, "utf8");
const { diagramType } = await mermaid.parse(source);
document.body.innerHTML = (await mermaid.render("diagram", source)).svg;
const texts = (selector) => [...document.querySelectorAll(selector)].map((element) => element.textContent);
console.log(JSON.stringify({
  diagramType,
  lanes: [...new Set(texts("text.actor"))].sort(),
  arrows: texts("text.messageText"),
  limit: mermaid.mermaidAPI.defaultConfig.maxTextSize,
}));
