#!/usr/bin/env bash
# Node 24.21.0: what the getter of a dropped object literal refers to survives collections of the young generation.
#
# With the same closure in an ordinary property, or behind one getter that all objects share, these collections free
# it. Results with a lazy property, made at a high rate, so fill the old generation and cause full collections.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit node@24.21.0
cat >kept.mjs <<'JS'
const read = Symbol();
const shared = { enumerable: true, get() { return this[read](); } };
const kinds = {
  "a function in a property": (data) => ({ value: () => data }),
  "a shared getter": (data) => Object.defineProperty({ [read]: () => data }, "value", shared),
  "a getter in the literal": (data) => ({ get value() { return data; } }),
};
for (const [name, make] of Object.entries(kinds)) {
  gc();
  const before = process.memoryUsage().heapUsed;
  for (let count = 0; count < 500; count++) {
    globalThis.last = make(new Array(1_000).fill(count)); // 4 MB in all
    if (count % 20 === 0) gc({ type: "minor" });
  }
  gc({ type: "minor" });
  gc({ type: "minor" });
  const megabytes = (process.memoryUsage().heapUsed - before) / 1e6;
  console.error(`${name}: ${megabytes.toFixed(1)} MB more`);
  console.log(`${name}: ${megabytes > 2 ? "kept" : "freed"}`);
}
JS
echo "node $(./node_modules/.bin/node --version)"
actual=$(./node_modules/.bin/node --expose-gc kept.mjs)
echo "$actual"
expected="a function in a property: freed
a shared getter: freed
a getter in the literal: kept"
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
