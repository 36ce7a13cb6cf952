#!/usr/bin/env bash
# ethers 6.17.0: `flat()` and `flatMap()` of a decoded list return `[0]` if their result should be empty.
#
# A decoded list is a `Result`, which extends `Array`. These methods create their result with `new Result(0)`, and that
# constructor takes the length for an item. So a program that selects nothing from an event gets one item. The last
# line shows that `slice()` returns a frozen list, which is by design. `Array.from(list)` avoids both.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit ethers@6.17.0
cat >lists.mjs <<'JS'
import { AbiCoder } from "ethers";
const coder = AbiCoder.defaultAbiCoder();
const decoded = (names) => coder.decode(["string[]"], coder.encode(["string[]"], [names]))[0];
console.log(`flat: ${JSON.stringify(decoded([]).flat())}`);
console.log(`flatMap: ${JSON.stringify(decoded(["ann"]).flatMap(() => []))}`);
console.log(`flatMap of an array: ${JSON.stringify(Array.from(decoded(["ann"])).flatMap(() => []))}`);
console.log(`slice is frozen: ${Object.isFrozen(decoded(["ann"]).slice())}`);
JS
echo "ethers@6.17.0"
actual=$(node lists.mjs)
echo "$actual"
expected='flat: [0]
flatMap: [0]
flatMap of an array: []
slice is frozen: true'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
