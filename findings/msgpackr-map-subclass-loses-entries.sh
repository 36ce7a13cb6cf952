#!/usr/bin/env bash
# msgpackr 2.1.6: an instance of a subclass of `Map` is packed as an empty object, even with `structuredClone: true`.
#
# msgpackr recognises a map by its constructor, but a set with `instanceof`. So a subclass of `Set` keeps its items,
# and the global `structuredClone` keeps those of both. `new Map(value)` or a `toJSON` method avoids the loss.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit msgpackr@2.1.6
cat >values.mjs <<'JS'
import { Packr } from "msgpackr";
class Balances extends Map {}
class Names extends Set {}
const packr = new Packr({ structuredClone: true });
console.log("map:", packr.unpack(packr.pack(new Balances([[1, 2]]))));
console.log("set:", packr.unpack(packr.pack(new Names([1]))));
console.log("structuredClone:", structuredClone(new Balances([[1, 2]])));
JS
echo "msgpackr@2.1.6"
actual=$(NO_COLOR=1 node values.mjs)
echo "$actual"
expected='map: {}
set: Set(1) { 1 }
structuredClone: Map(1) { 1 => 2 }'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
