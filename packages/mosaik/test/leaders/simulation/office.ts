import type { Process } from "@mosaik/simulator";
import { defineEventLog, defineMachine, type Group, GroupKey, type Node } from "mosaik";
import { z } from "zod";
import type { Entry, Task } from "./journal.ts";
import type { Plan } from "./plan.ts";

/** What the leader's function gets, in a group and in an election. */
export interface Mandate {
  readonly signal: AbortSignal;
  readonly token: number;
  /** Appends the token to the log. It passes no signal. */
  commit(kind: Task["kind"]): Promise<unknown>;
}

/** The part of one process in a group or an election. It hides which of the two a seed uses. */
export interface Office {
  /** Whether this process could take over, as far as it can tell. */
  readonly isReady: boolean;
  /** An election has no group. */
  readonly group: ChainGroup | undefined;
  withdraw(): Promise<unknown>;
  readLog(): Promise<readonly Entry[]>;
}

type LeaderFunction = (mandate: Mandate) => Promise<void>;

const Chain = defineMachine("chain", {
  initial: () => ({ entries: [] as Entry[] }),
  apply: { add: ({ entries }, entry: Entry, { term }) => entries.push({ ...entry, term }) },
  query: { entries: ({ entries }) => entries },
});
export type ChainGroup = Group<typeof Chain>;

const Tokens = defineEventLog("tokens", { schema: z.number() });

/** Runs a function whenever a process leads. */
export async function stand({ node }: Process, plan: Plan, run: LeaderFunction): Promise<Office> {
  return plan.kind === "group" ? leadGroup(node, run) : standForElection(node, plan, run);
}

export function joinChain(node: Node, participation?: "observer"): Promise<ChainGroup> {
  const key = GroupKey.of(new Uint8Array(16).fill(3));
  return node.groups.join(Chain, { key, founders: 3, ...(participation && { participation }) });
}

async function leadGroup(node: Node, run: LeaderFunction): Promise<Office> {
  const group = await joinChain(node);
  void group.lead(({ signal, token }) => {
    const commit = (kind: Task["kind"]) =>
      group.execute("add", { token, isFenced: kind !== "job" });
    return run({ signal, token, commit });
  });
  return {
    group,
    get isReady() {
      return group.status.value.settled;
    },
    withdraw: () => group.close(),
    readLog: async () => (await group.query("entries", undefined, { consistency: "strong" })).value,
  };
}

function standForElection(node: Node, { leaseMs }: Plan, run: LeaderFunction): Office {
  const withdrawal = new AbortController();
  const elected = node.lead(
    "sequencer",
    (lock) => {
      const { signal, token } = lock;
      const commit = () => node.transaction((tx) => tx.open(Tokens).append(token), { lock });
      return run({ signal, token, commit });
    },
    { leaseMs, signal: withdrawal.signal },
  );
  const ended = Promise.allSettled([elected]);
  return {
    group: undefined,
    isReady: true,
    withdraw: () => {
      withdrawal.abort();
      return ended;
    },
    async readLog() {
      const log = await node.open(Tokens);
      const { nextOffset } = await log.status();
      const entries: Entry[] = [];
      for await (const { value: token } of log.read()) {
        if (entries.push({ token, isFenced: true }) === nextOffset) break;
      }
      return entries;
    },
  };
}
