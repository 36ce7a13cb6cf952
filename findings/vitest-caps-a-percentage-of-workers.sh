#!/usr/bin/env bash
# vitest 5.1.1: `maxWorkers: "200%"` runs only as many test files at once as there are processors, and says nothing.
#
# The same limit as a number runs twice as many. This matters for tests that mostly wait.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm pkg set type=module
npm install --silent --no-fund --no-audit vitest@5.1.1
processors=$(node -p 'os.availableParallelism()')
for file in $(seq $((2 * processors))); do
  cat >"$file.test.js" <<'JS'
import { appendFileSync } from "node:fs";
import { test } from "vitest";
test("names its place in the pool", () => appendFileSync("places", `${process.env.VITEST_POOL_ID}\n`));
JS
done
workersPerProcessor() {
  rm -f places
  npx vitest run --maxWorkers="$1" >/dev/null
  echo $(($(sort -u places | wc -l) / processors))
}
echo "vitest $(npx vitest --version)"
actual="workers per processor with 200%: $(workersPerProcessor 200%)
with the same limit as a number: $(workersPerProcessor $((2 * processors)))"
echo "$actual"
expected='workers per processor with 200%: 1
with the same limit as a number: 2'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
