#!/usr/bin/env bash
# esbuild 0.28.2: if a block with `using` throws in one round of a loop, the lowered code throws that error again in
# every later round, although the block succeeds. The output of TypeScript 6.0.3 throws once.
#
# A retry loop therefore passes its tests on the sources, and never sees a success once it is built.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit esbuild@0.28.2 typescript@6.0.3
cat >rounds.ts <<'TS'
const outcomes = [];
for (const round of [1, 2, 3]) {
  let outcome = "ok";
  try {
    using _resource = { [Symbol.dispose]() {} };
    if (round === 1) throw new Error("the first round fails");
  } catch {
    outcome = "threw";
  }
  outcomes.push(outcome);
}
console.log(outcomes.join(" "));
TS
npx tsc --noCheck --target es2022 rounds.ts
echo "esbuild $(npx esbuild --version)"
actual="TypeScript: $(node rounds.js)
esbuild: $(npx esbuild --target=es2022 rounds.ts | node)"
echo "$actual"
expected='TypeScript: threw ok ok
esbuild: threw threw threw'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
