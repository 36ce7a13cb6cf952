import { invariant } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { hunt } from "./hunt.ts";
import { mutants } from "./mutants.ts";

// All are hunted by `pnpm sim raft --mutants`.
it.each([
  [7, "11a", "not linearizable"],
  [1, "13", "but its result is"],
  [1, "14a", "is applied twice"],
])("seed %i fails with planted bug %s, and passes without it", async (seed, name, violation) => {
  const mutant = mutants.find((one) => one.name === name);
  invariant(mutant !== undefined, "the planted bug exists");
  expect(await hunt(mutant, seed)).toMatchObject({
    killed: true,
    violation: expect.stringContaining(violation),
  });
});
