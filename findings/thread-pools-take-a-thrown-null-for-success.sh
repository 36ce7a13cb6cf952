#!/usr/bin/env bash
# piscina 5.4.0 and tinypool 2.2.0: a task that throws `null`, or rejects with it, is reported as a success whose result
# is `null`. Every other falsy value rejects, as it should. Both pools send `{ result, error }` from the thread, and
# read `error: null` as "no error".
#
# So a job queue that is built on either pool would complete a job whose handler has failed.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit piscina@5.4.0 tinypool@2.2.0
echo 'export default ({ reason }) => Promise.reject(reason);' >task.mjs
cat >look.mjs <<'JS'
import { Piscina } from "piscina";
import { Tinypool } from "tinypool";

for (const Pool of [Piscina, Tinypool]) {
  const pool = new Pool({ filename: new URL("./task.mjs", import.meta.url).href, maxThreads: 1 });
  const outcomes = [];
  for (const reason of [undefined, 0, false, null]) {
    const [{ status }] = await Promise.allSettled([pool.run({ reason })]);
    outcomes.push(`${reason} ${status}`);
  }
  console.log(`${Pool.name}: ${outcomes.join(", ")}`);
  await pool.destroy();
}
JS
actual=$(node look.mjs)
echo "$actual"
expected='Piscina: undefined rejected, 0 rejected, false rejected, null fulfilled
Tinypool: undefined rejected, 0 rejected, false rejected, null fulfilled'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
