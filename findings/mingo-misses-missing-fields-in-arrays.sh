#!/usr/bin/env bash
# mingo 7.2.7: `{ "lines.sku": null }` does not find a document in which an element of `lines` lacks `sku`.
#
# In MongoDB, a comparison with null also matches a missing field, and mingo follows that for plain paths. Through an
# array it does not. MongoDB 8.3.7 finds the documents 1, 2 and 3 with `null`, and only 4 with `$ne: null`. So a
# query for the orders in which every line has a `sku` also returns 2 and 3 here.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit mingo@7.2.7
cat >query.mjs <<'JS'
import { Query } from "mingo";
const documents = [
  { id: 1, lines: [{ sku: null }] },
  { id: 2, lines: [{}] },
  { id: 3, lines: [{ sku: "a" }, {}] },
  { id: 4, lines: [{ sku: "a" }] },
];
for (const condition of [null, { $ne: null }]) {
  const query = new Query({ "lines.sku": condition });
  console.log(`${JSON.stringify(condition)}: ${documents.filter((each) => query.test(each)).map(({ id }) => id)}`);
}
JS
echo "mingo@7.2.7"
actual=$(node query.mjs)
echo "$actual"
expected='null: 1
{"$ne":null}: 2,3,4'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
