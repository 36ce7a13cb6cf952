#!/usr/bin/env bash
# msgpackr 2.1.6: with `moreTypes`, it packs a `Float16Array` without complaint, and then refuses to unpack those bytes.
#
# The other typed arrays make the round trip. The error appears only at the reader, when the value has been sent or stored.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit msgpackr@2.1.6 node@24.21.0
cat >values.mjs <<'JS'
import { Packr } from "msgpackr";
const packr = new Packr({ moreTypes: true });
for (const Type of [Float32Array, Float16Array]) {
  const bytes = packr.pack(Type.of(0.5));
  try {
    console.log(`${Type.name}: ${packr.unpack(bytes)}`);
  } catch (error) {
    console.log(`${Type.name}: ${error.message}`);
  }
}
JS
echo "msgpackr@2.1.6 on Node.js 24.21.0"
actual=$(node_modules/.bin/node values.mjs)
echo "$actual"
expected='Float32Array: 0.5
Float16Array: Could not find typed array for code 255'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
