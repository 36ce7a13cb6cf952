#!/usr/bin/env bash
# sift 17.1.4: `{ "seats.guest": null }` finds documents whose `seats` has an element that is not an object.
#
# MongoDB looks for a field only in the elements that are documents; the others do not count as lacking it. MongoDB
# 8.3.7 finds only document 1 with `null`, and 2, 3 and 4 with `$ne: null`. Here a single null or number among the
# elements moves a document to the other side.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit sift@17.1.4
cat >query.mjs <<'JS'
import sift from "sift";
const documents = [
  { id: 1, seats: [{ guest: "ada" }, {}] },
  { id: 2, seats: [{ guest: "ada" }, null] },
  { id: 3, seats: [{ guest: "ada" }, 7] },
  { id: 4, seats: [{ guest: "ada" }] },
];
for (const condition of [null, { $ne: null }]) {
  const found = documents.filter(sift({ "seats.guest": condition }));
  console.log(`${JSON.stringify(condition)}: ${found.map(({ id }) => id)}`);
}
JS
echo "sift@17.1.4"
actual=$(node query.mjs)
echo "$actual"
expected='null: 1,2,3
{"$ne":null}: 4'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
