#!/usr/bin/env bash
# Deno 2.9.6: an error of `DatabaseSync.exec()` in `node:sqlite` lacks SQLite's result code.
#
# A second connection that asks for a lock which another one holds fails with `errcode` 5 (SQLITE_BUSY) if the
# statement is prepared. With `exec()` the field is `undefined`, so a program cannot tell a busy database from a
# failed disk. Node.js 24.21.0 reports 5 in both cases.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit deno@2.9.6 node@24.21.0
cat >busy.mjs <<'JS'
import { DatabaseSync } from "node:sqlite";
const [holder, other] = [new DatabaseSync("shop.db"), new DatabaseSync("shop.db")];
holder.exec("BEGIN EXCLUSIVE");
const codeOf = (work) => {
  try {
    work();
  } catch (error) {
    return error.errcode;
  }
};
const prepared = codeOf(() => other.prepare("BEGIN EXCLUSIVE").all());
console.log(`prepared: ${prepared}, exec: ${codeOf(() => other.exec("BEGIN EXCLUSIVE"))}`);
JS
export NO_COLOR=1
actual="Deno $(npx deno run --allow-all busy.mjs)
Node $(node_modules/.bin/node --no-warnings busy.mjs)"
echo "$actual"
expected='Deno prepared: 5, exec: undefined
Node prepared: 5, exec: 5'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
