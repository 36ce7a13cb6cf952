// A state machine with many accounts.
import assert from "node:assert/strict";
import { defineMachine, type Node, parseGroupKey } from "mosaik";
import { z } from "zod";
import type { Answers } from "../processes/calls.ts";
import type { Calls } from "./calls.ts";
import { inLanes } from "./loads.ts";

/** The calls that a member of the group answers. */
export type BankAnswers = Pick<Answers<Calls>, "isLeader" | "openAccounts" | "execute" | "total">;

const Bank = defineMachine("bank", {
  commands: { touch: z.object({ first: z.int(), count: z.int() }) },
  initial: () => ({
    total: 0,
    accounts: new Map<string, { owner: string; balance: number; nonce: number }>(),
  }),
  apply: {
    touch(state, { first, count }) {
      for (let n = first; n < first + count; n++) {
        const account = state.accounts.get(`account-${n}`);
        if (account) account.nonce++;
        else state.accounts.set(`account-${n}`, { owner: `owner-${n}`, balance: 100, nonce: 1 });
      }
      state.total += count;
      return state.total;
    },
  },
  query: { total: (state) => state.total },
});

/** Joins the group, and waits until it has settled. */
export async function joinBank(
  node: Node,
  { key, founders }: Calls["joinBank"]["ask"],
): Promise<BankAnswers> {
  const group = await node.groups.join(Bank, { key: parseGroupKey(key), founders });
  await group.when.settled();
  return {
    isLeader: async () => group.status.value.role === "leader",
    openAccounts: (count) =>
      inLanes(count / 1_000, 1, (at) =>
        group.execute("touch", { first: 1_000 * at, count: 1_000 }),
      ),
    async execute({ count, accounts }) {
      let [lastMs, lastTotal, pauseMs] = [performance.now(), 0, 0];
      await inLanes(count, 128, async (n) => {
        const total = await group.execute("touch", { first: (n * 7_919) % accounts, count: 1 });
        assert(lastTotal === 0 || total === lastTotal + 1);
        const nowMs = performance.now();
        pauseMs = Math.max(pauseMs, nowMs - lastMs);
        lastMs = nowMs;
        lastTotal = total;
      });
      return pauseMs;
    },
    total: async () => (await group.query("total", undefined, { consistency: "strong" })).value,
  };
}
