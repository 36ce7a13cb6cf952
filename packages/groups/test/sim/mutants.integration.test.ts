import { invariant } from "@mosaik/primitives/internal";
import { expect, inject, it } from "vitest";
import { hunt } from "./hunt.ts";
import { mutants } from "./mutants.ts";

// All are hunted by `pnpm sim raft --mutants`.
const bugs = [
  [1, "13", "but its result is"],
  [1, "14a", "is applied twice"],
  [8, "11a", "not linearizable"],
] as const;

it.each(bugs.slice(0, inject("casesMax")))(
  "seed %i fails with planted bug %s, and passes without it",
  async (seed, name, violation) => {
    const mutant = mutants.find((one) => one.name === name);
    invariant(mutant !== undefined, "the planted bug exists");
    expect(await hunt(mutant, seed)).toMatchObject({
      killed: true,
      violation: expect.stringContaining(violation),
    });
  },
);
