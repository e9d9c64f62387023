// Builds the files that `muniment` embeds, into the directory that is named, or else crates/oversight/console/assets.

import { createHash } from "node:crypto";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { argv } from "node:process";

import { build } from "esbuild";

const out = argv[2] ?? "../crates/oversight/console/assets";

/** The script and the style sheet of one entry point. */
async function bundle(entry) {
  const options = { bundle: true, minify: true, format: "esm", target: "es2022", charset: "utf8" };
  const more = { legalComments: "none", metafile: true, write: false, outdir: out };
  // The packages are recognised by their paths, which must not change if node_modules is a link.
  const paths = { entryPoints: [entry], preserveSymlinks: true };
  const { outputFiles, metafile } = await build({ ...paths, ...options, ...more });

  const packages = new Set();
  for (const path of Object.keys(metafile.inputs)) {
    const name = /^node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1];
    if (name) packages.add(name);
  }
  const text = (extension) => outputFiles.find(({ path }) => path.endsWith(extension)).text;
  return { script: text(".js") + (await notices(packages)), style: text(".css") };
}

/** The licences of the bundled packages, which their copies must carry. */
async function notices(packages) {
  const notice = async (name) => {
    const dir = `node_modules/${name}`;
    const { version, license } = JSON.parse(await readFile(`${dir}/package.json`, "utf8"));
    const file = (await readdir(dir)).find((file) => /^licen[cs]e/i.test(file));
    const text = await readFile(file ? `${dir}/${file}` : `licences/${name.split("/").at(-1)}.txt`, "utf8");
    return `${name} ${version}, ${license}\n\n${text.trim()}`;
  };
  const all = await Promise.all([...packages].sort().map(notice));
  return `/*! This file includes the following packages.\n\n${all.join("\n\n\n")}\n*/\n`;
}

/** A page with its script and style inside. Its policy allows these two and nothing else. */
function inline(template, { script, style }) {
  if (/<\/(script|style)|<!--/i.test(script + style)) throw new Error("the bundle would end its own element");
  const hash = (text) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  const policy = [
    "default-src 'none'",
    `script-src ${hash(script)}`,
    `style-src ${hash(style)}`,
    "img-src data:",
    "base-uri 'none'",
    "form-action 'none'",
  ];
  const head = [
    `<meta http-equiv="Content-Security-Policy" content="${policy.join("; ")}" />`,
    `<style>${style}</style>`,
    `<script type="module">${script}</script>`,
  ];
  return template.replace("<!-- bundle -->", () => head.join("\n"));
}

const [app, offline] = await Promise.all([bundle("src/app/main.tsx"), bundle("src/offline/main.tsx")]);
const files = {
  "index.html": await readFile("src/app/index.html"),
  "app.js": app.script,
  "app.css": app.style,
  "verifier.html": inline(await readFile("src/offline/index.html", "utf8"), offline),
};
await mkdir(out, { recursive: true });
await Promise.all(Object.entries(files).map(([name, content]) => writeFile(`${out}/${name}`, content)));
