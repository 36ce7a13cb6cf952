#!/usr/bin/env bash
# cache-manager 7.2.9 with keyv 5.6.0: if the store fails, `del` and `clear` resolve with `true` and `set` resolves with
# the value, although nothing has changed. The README says of all three that they throw an error on any failure.
#
# By default, Keyv reports a failed `set` or `delete` by resolving with `false`, and cache-manager ignores that result.
# With Keyv's `throwOnErrors: true`, the three calls reject.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit cache-manager@7.2.9 keyv@5.6.0
cat >look.mjs <<'JS'
import { createCache } from "cache-manager";
import Keyv from "keyv";

for (const throwOnErrors of [false, true]) {
  const store = new Map();
  const keyv = new Keyv({ store, throwOnErrors });
  const cache = createCache({ stores: [keyv] });
  await cache.set("price", 1);
  store.set = store.delete = store.clear = async () => {
    throw new Error("the store is read-only");
  };
  const outcome = (call) => call.catch(() => "rejects");
  console.log(
    `throwOnErrors ${throwOnErrors}: Keyv's delete ${await outcome(keyv.delete("price"))},`,
    `set ${await outcome(cache.set("price", 2))}, del ${await outcome(cache.del("price"))},`,
    `clear ${await outcome(cache.clear())}, price afterwards ${await cache.get("price")}`,
  );
}
JS
actual=$(node look.mjs)
echo "$actual"
expected="throwOnErrors false: Keyv's delete false, set 2, del true, clear true, price afterwards 1
throwOnErrors true: Keyv's delete rejects, set rejects, del rejects, clear rejects, price afterwards 1"
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
