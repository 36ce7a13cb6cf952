#!/usr/bin/env bash
# Node.js 24.21: `v8.serialize` turns a URL and a Blob into `{}` without an error, although it is documented as
# compatible with the structured clone algorithm. `structuredClone` refuses the URL and copies the Blob.
#
# `v8.serialize` is the only one of the two that keeps a Buffer, so code that needs that has to check the value with
# `structuredClone` first.
set -euo pipefail
node --version
actual=$(node --input-type=module <<'JS'
import { deserialize, serialize } from "node:v8";

const classOf = (copy) => {
  try {
    return copy().constructor.name;
  } catch (error) {
    return `throws ${error.name}`;
  }
};
for (const value of [new URL("https://example.com"), new Blob(["text"]), Buffer.from("text")]) {
  const [cloned, serialized] = [() => structuredClone(value), () => deserialize(serialize(value))].map(classOf);
  console.log(`${value.constructor.name}: structuredClone ${cloned}, serialize ${serialized}`);
}
JS
)
echo "$actual"
expected='URL: structuredClone throws DataCloneError, serialize Object
Blob: structuredClone Blob, serialize Object
Buffer: structuredClone Uint8Array, serialize Buffer'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
