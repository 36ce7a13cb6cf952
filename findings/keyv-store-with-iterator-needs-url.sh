#!/usr/bin/env bash
# keyv 5.6.0: the constructor throws a TypeError for a store that has `iterator()` and `opts` without a `url`, unless
# `opts.dialect` is the name of one of seven databases. With another `url` it does not throw, but offers no iterator.
#
# The type KeyvStoreAdapter requires `opts` and asks for no field in it. So a store for any other database can only be
# iterated if it claims to be one of the seven.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit keyv@5.6.0
cat >look.mjs <<'JS'
import Keyv from "keyv";

const methods = { async get() {}, async set() {}, async delete() {}, async clear() {}, async *iterator() {} };
for (const opts of [{}, { url: "mine://" }, { dialect: "etcd" }]) {
  try {
    console.log(`${JSON.stringify(opts)}: iterator is ${typeof new Keyv({ store: { ...methods, opts } }).iterator}`);
  } catch (error) {
    console.log(`${JSON.stringify(opts)}: ${error.name}`);
  }
}
JS
actual=$(node look.mjs)
echo "$actual"
expected='{}: TypeError
{"url":"mine://"}: iterator is undefined
{"dialect":"etcd"}: iterator is function'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
