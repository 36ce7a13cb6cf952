#!/usr/bin/env bash
# Node.js 24.21: a worker thread inherits `--import` from its process, but one that is started with `eval: true` runs
# the preloaded module only if its text happens to contain the syntax of an ES module.
#
# So a thread whose program is a string silently lacks loaders such as tsx, and tracing agents. A `data:` URL has them.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit node@24.21.0
PATH="$folder/node_modules/.bin:$PATH"
node --version
echo 'globalThis.isPreloaded = true;' >preload.mjs
cat >look.mjs <<'JS'
import { once } from "node:events";
import { Worker } from "node:worker_threads";

const text = 'process.getBuiltinModule("node:worker_threads").parentPort.postMessage(globalThis.isPreloaded === true);';
for (const [name, program, options] of [
  ["eval of a script", text, { eval: true }],
  ["eval of a module", `${text} export {};`, { eval: true }],
  ["data: URL", new URL(`data:text/javascript,${text}`), {}],
]) {
  const [isPreloaded] = await once(new Worker(program, options), "message");
  console.log(`${name}: ${isPreloaded ? "preloaded" : "not preloaded"}`);
}
JS
actual=$(node --import ./preload.mjs look.mjs)
echo "$actual"
expected='eval of a script: not preloaded
eval of a module: preloaded
data: URL: preloaded'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
