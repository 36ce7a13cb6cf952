#!/usr/bin/env bash
# Asks a real MongoDB for the answers in answers.jsonl, and writes them into that file. Run it after adding an item or
# a filter there, with the URL of a server whose database "mosaik-filters" may be overwritten:
#
#   bash record.sh mongodb://127.0.0.1:27017
set -euo pipefail
url=${1:?give the URL of a MongoDB server}
table="$(cd "$(dirname "$0")" && pwd)/answers.jsonl"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit mongodb@7.10.1
cat >record.mjs <<'JS'
import { readFileSync, writeFileSync } from "node:fs";
import { BSON, MongoClient } from "mongodb";

const [url, table] = process.argv.slice(2);
const rows = readFileSync(table, "utf8").trim().split("\n").map((line) => JSON.parse(line));
const toBson = (value) => BSON.EJSON.deserialize(value, { relaxed: false });
const client = await MongoClient.connect(url);
const database = client.db("mosaik-filters");
const collection = database.collection("items");
const items = rows.filter((row) => row.item).map(({ item }, _id) => ({ _id, ...toBson(item) }));
await collection.deleteMany({});
await collection.insertMany(items);
for (const row of rows) {
  if (row.mongodb) row.mongodb = (await database.admin().serverInfo()).version;
  if (!row.filter) continue;
  const found = await collection.distinct("_id", toBson(row.filter));
  row.matches = items.map(({ _id }) => (found.includes(_id) ? "x" : ".")).join("");
}
await client.close();
writeFileSync(table, rows.map((row) => `${JSON.stringify(row)}\n`).join(""));
JS
node record.mjs "$url" "$table"
