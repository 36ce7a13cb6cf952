#!/usr/bin/env bash
# graphile-worker 0.18.0 on PostgreSQL 18.6: installing it in one schema stops the workers of every other schema in
# that database.
#
# The option `schema` is meant to keep installations apart, but all of them listen on the channel "worker:migrate", and
# its notifications do not name a schema. A running worker therefore takes the first migration of another schema for a
# breaking change of its own, logs a warning, shuts down gracefully, and sets the exit code of its process to 57.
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
npm install --silent --no-fund --no-audit graphile-worker@0.18.0 node@24.21.0
mkdir data
[ "$(id -u)" != 0 ] || chown nobody data
server initdb -D data --username=admin --auth=trust --no-sync >/dev/null
server pg_ctl -D data -l data/log -o "-c listen_addresses= -k $folder/data" start >/dev/null
cat >schemas.mjs <<'JS'
import { EventEmitter, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Logger, run, runMigrations } from "graphile-worker";
const connectionString = `postgresql://admin@/postgres?host=${process.cwd()}/data`;
const logger = new Logger(() => (level, text) => level === "warning" && console.log(text));
const options = { connectionString, logger, noHandleSignals: true };
const events = new EventEmitter();
const listening = once(events, "pool:listen:success");
const mails = await run({ ...options, events, schema: "mails", taskList: { send() {} } });
await listening;
const state = () => Promise.race([mails.promise.then(() => "stopped"), sleep(3_000, "running")]);
console.log(`before: ${await state()}`);
await runMigrations({ ...options, schema: "reports" });
console.log(`after: ${await state()}, with the exit code ${process.exitCode}`);
process.exit(0);
JS
actual=$(node_modules/.bin/node --no-warnings schemas.mjs | uniq)
echo "$actual"
expected="before: running
Graphile Worker detected breaking migration to database schema revision '1'; it would be unsafe to continue, so shutting down...
after: stopped, with the exit code 57"
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
