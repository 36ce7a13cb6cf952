#!/usr/bin/env bash
# knex 3.3.0 with pg 8.23.1 on PostgreSQL 18.6: `await trx.commit()` resolves although the server has refused the COMMIT.
#
# A deferred constraint, on which an outbox can rest, fails only at the commit. A transaction with a callback then
# rejects. One from `await db.transaction()` loses its rows without an error or an unhandled rejection, and only
# `trx.executionPromise` tells.
# It needs micromamba for the server.
set -euo pipefail
folder=$(mktemp -d)
chmod 755 "$folder"
cd "$folder"
# PostgreSQL refuses to run as root.
server() { if [ "$(id -u)" = 0 ]; then runuser -u nobody -- "pg/bin/$1" "${@:2}"; else "pg/bin/$1" "${@:2}"; fi; }
trap 'server pg_ctl -D data -m immediate stop >/dev/null || true; rm -rf "$folder"' EXIT
micromamba create --yes --quiet --prefix "$folder/pg" -c conda-forge postgresql=18.6 >/dev/null
npm init -y >/dev/null
npm install --silent --no-fund --no-audit knex@3.3.0 pg@8.23.1 node@24.21.0
mkdir data
[ "$(id -u)" != 0 ] || chown nobody data
server initdb -D data --username=admin --auth=trust --no-sync >/dev/null
server pg_ctl -D data -l data/log -o "-c listen_addresses= -k $folder/data" start >/dev/null
cat >commit.mjs <<'JS'
import knex from "knex";
const connection = { host: `${process.cwd()}/data`, user: "admin", database: "postgres" };
const db = knex({ client: "pg", connection });
await db.raw("CREATE TABLE seats (seat int UNIQUE DEFERRABLE INITIALLY DEFERRED)");
const book = (trx) => trx("seats").insert([{ seat: 1 }, { seat: 1 }]);
const outcome = (promise) => promise.then(() => "resolves", (error) => `rejects with ${error.code}`);
console.log(`callback: ${await outcome(db.transaction(book))}`);
const trx = await db.transaction();
await book(trx);
console.log(`commit(): ${await outcome(trx.commit())}, with ${(await db("seats")).length} rows`);
console.log(`executionPromise: ${await outcome(trx.executionPromise)}`);
await db.destroy();
JS
actual=$(node_modules/.bin/node commit.mjs)
echo "$actual"
expected="callback: rejects with 23505
commit(): resolves, with 0 rows
executionPromise: rejects with 23505"
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
