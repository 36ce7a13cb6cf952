import { describe, expect, inject, test } from "vitest";
import { explore } from "./explore.ts";
import { hunt } from "./hunt.ts";
import { MemberSpace } from "./member-space.ts";
import { mutants } from "./mutants.ts";
import { quickPlans, small } from "./plans.ts";
import type { WorldPlan } from "./world.ts";

describe("exploring small worlds", () => {
  test.each(quickPlans.map((plan) => [plan.name, plan] as const))(
    "no violation in %s",
    (_name, plan) => {
      expect(explore(plan)).toMatchObject({ exhausted: true, violation: undefined });
    },
  );

  const reduced: readonly (readonly [string, Partial<WorldPlan>, number])[] = [
    ["a write, a crash", { writes: 1, crashes: 1 }, 3],
    ["a crash, slow disks", { crashes: 1, slowDisks: true }, 1],
    ["3 terms", { termMax: 3 }, 4],
    ["a removal", { removals: 1, heartbeats: true, termMax: 2 }, 2],
  ];

  test.each(reduced.slice(0, inject("casesMax")))(
    "the reduction keeps all situations: %s",
    (name, world, fewer) => {
      const plan = { ...small, name, ...world };
      const [all, some] = [explore({ ...plan, isUnreduced: true }), explore(plan)];
      expect(some).toMatchObject({ situations: all.situations, exhausted: true });
      expect(some.states * fewer).toBeLessThan(all.states);
    },
  );

  const symmetric: readonly (readonly [string, Partial<WorldPlan>, number])[] = [
    ["crash", { crashes: 1, slowDisks: true, writes: 1 }, 17],
    ["read and snapshot", { reads: 1, snapshots: 1, limits: { snapshotEntries: 2 } }, 61],
    ["change", { removals: 1, heartbeats: true }, 307],
  ];

  test.each(symmetric.slice(0, inject("casesMax")))(
    "equal members have equal successors: a %s",
    (name, world, every) => {
      const plan = { ...small, name, statesMax: 5_000, symmetric: false, ...world };
      const space = new MemberSpace(plan, true);
      explore(plan, space);
      const audit = space.audit(every);
      expect(audit.steps).toBeGreaterThan(300);
      expect(audit.differences).toEqual([]);
    },
  );

  // Such a bug counts as found if nothing is reverted, which could also be the fault of its world.
  test.each(mutants.filter(({ plan }) => plan.mustRevert))(
    "the world of planted bug $name reverts a change without the bug",
    ({ plan }) => {
      expect(explore(plan).violation).toBeUndefined();
    },
  );

  // All are hunted by `pnpm verify --mutants`.
  const bugs = [
    ["1", "election safety: two leaders"],
    ["11c", "strong reads"],
    ["5", "is committed, and durable on 1 of 3"],
    ["17", "durability"],
    ["R18c", "a genesis record before that is durable"],
  ] as const;

  test.each(bugs.slice(0, inject("casesMax")))(
    "planted bug %s is found: %s",
    async (name, violation) => {
      expect((await hunt(name)).violation).toContain(violation);
    },
  );
});
