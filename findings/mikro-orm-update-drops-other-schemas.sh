#!/usr/bin/env bash
# MikroORM 7.2.16 on PostgreSQL 18.6: `orm.schema.update()` drops the tables of schemas that no entity mentions.
#
# Job queues and outboxes keep their tables in a schema of their own, to stay out of the application's way. That does
# not protect them here: although all entities live in `public`, the table `outbox.messages` is dropped with its rows.
# Listing the schema in `schemaGenerator.ignoreSchema` keeps it.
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
npm install --silent --no-fund --no-audit @mikro-orm/core@7.2.16 @mikro-orm/postgresql@7.2.16 node@24.21.0
mkdir data
[ "$(id -u)" != 0 ] || chown nobody data
server initdb -D data --username=admin --auth=trust --no-sync >/dev/null
server pg_ctl -D data -l data/log -o "-c listen_addresses= -k $folder/data" start >/dev/null
cat >update.mjs <<'JS'
import { EntitySchema, MikroORM } from "@mikro-orm/postgresql";
const database = { host: `${process.cwd()}/data`, user: "admin", dbName: "postgres" };
for (const ignoreSchema of [["outbox"], []]) {
  const Order = new EntitySchema({ name: "Order", properties: { id: { type: "integer", primary: true } } });
  const orm = await MikroORM.init({ ...database, entities: [Order], schemaGenerator: { ignoreSchema } });
  await orm.em.execute("create schema if not exists outbox");
  await orm.em.execute("create table if not exists outbox.messages as select 1 as id");
  await orm.schema.update();
  const [{ name }] = await orm.em.execute("select to_regclass('outbox.messages') as name");
  console.log(`ignoring [${ignoreSchema}]: ${name === null ? "dropped" : "kept"}`);
  await orm.close();
}
JS
actual=$(node_modules/.bin/node update.mjs)
echo "$actual"
expected="ignoring [outbox]: kept
ignoring []: dropped"
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
