// Checks this repository against the rules of `src/rules.ts`: `pnpm tidy`, which is a part of `pnpm check`.
import assert from "node:assert/strict";
import { join } from "node:path";
import { readRepository } from "./src/repository.ts";
import { rules } from "./src/rules.ts";
import { formatViolation } from "./src/violation.ts";

const repository = await readRepository(join(import.meta.dirname, "..", ".."));

// Most rules would pass if the files had not been found.
assert.equal(repository.packages.get("@mosaik/primitives")?.folder, "packages/primitives");
assert.equal(repository.modules.get("packages/primitives/src/index.ts")?.kind, "source");
assert.ok(repository.files.has("LICENSE"));

for (const [demand, rule] of Object.entries(rules)) {
  const violations = rule(repository);
  if (violations.length === 0) continue;
  console.error(`Broken rule: ${demand}`);
  for (const violation of violations) console.error(`  ${formatViolation(violation)}`);
  process.exitCode = 1;
}
