// A member of a group, with default options.
import {
  createNode,
  defineCustomMachine,
  defineMachine,
  type Group,
  isMosaikError,
  parseGroupKey,
} from "mosaik";
import { z } from "zod";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls } from "./calls.ts";

const pending = 128;
const entriesPerFill = 10_000;

/** Increments the nonces of `count` accounts. */
const Accounts = z.object({ first: z.int(), count: z.int() });
type Accounts = z.infer<typeof Accounts>;

function increment(nonces: Map<string, number>, { first, count }: Accounts): number {
  for (let number = first; number < first + count; number++) {
    const account = `account-${number}`;
    nonces.set(account, (nonces.get(account) ?? 0) + 1);
  }
  return nonces.size;
}

const machines = {
  usual: defineMachine("nonces", {
    commands: { increment: Accounts },
    initial: () => new Map<string, number>(),
    apply: { increment },
    query: { size: (nonces) => nonces.size },
  }),
  handWritten: defineCustomMachine("nonces", {
    commands: { increment: Accounts },
    create: () => {
      const nonces = new Map<string, number>();
      return {
        nonces,
        snapshot: () =>
          Array.from(nonces, ([account, nonce]) => ({ account, nonce })).map((part) =>
            new TextEncoder().encode(JSON.stringify(part)),
          ),
        restore(chunk: Uint8Array) {
          const { account, nonce } = JSON.parse(new TextDecoder().decode(chunk));
          nonces.set(account, nonce);
        },
      };
    },
    apply: { increment: ({ nonces }, accounts) => increment(nonces, accounts) },
    query: { size: ({ nonces }) => nonces.size },
  }),
};

let group: Group<(typeof machines)[keyof typeof machines]>;

async function incrementAny(entries: number, options?: { signal: AbortSignal }): Promise<void> {
  const size = await group.execute(
    "increment",
    {
      first: Math.floor(Math.random() * entries),
      count: 1,
    },
    options,
  );
  if (size !== entries) throw new Error(`the state has ${size} entries instead of ${entries}`);
}

const answers: Answers<Calls> = {
  async join({ key, form, ...place }) {
    const node = await createNode({ ...place, data: false, listen: ["127.0.0.1:0"], mdns: false });
    group = await node.groups.join(machines[form], { key: parseGroupKey(key), founders: 3 });
    return node.invite();
  },
  async inspect() {
    await group.when.settled();
    const { value: entries } = await group.query("size", undefined, { consistency: "strong" });
    const { role, term } = group.status.value;
    return { isLeader: role === "leader", term, entries };
  },
  async fill({ entries }) {
    for (let first = 0; first < entries; first += entriesPerFill)
      await group.execute("increment", { first, count: Math.min(entriesPerFill, entries - first) });
  },
  async rate({ entries, ms, countMax }) {
    const { seconds, timesUs } = await keepPending(
      pending,
      ms,
      () => incrementAny(entries),
      countMax,
    );
    return timesUs.length / seconds;
  },
  async runTo({ entries, position }) {
    const found = { pauseMs: 0, failedCalls: 0 };
    let answeredMs = performance.now();
    const run = async (): Promise<void> => {
      // With a signal for each loop, every command takes a position, and the next comparison comes 16 times sooner.
      const { signal } = new AbortController();
      while (group.status.value.applied < position) {
        try {
          await incrementAny(entries, { signal });
          const nowMs = performance.now();
          found.pauseMs = Math.max(found.pauseMs, nowMs - answeredMs);
          answeredMs = nowMs;
        } catch (error) {
          // A long pause can leave the group without a leader, which is a result of the case.
          if (!isMosaikError(error, "NO_QUORUM") && !isMosaikError(error, "UNKNOWN_OUTCOME"))
            throw error;
          found.failedCalls++;
          await group.when.online();
        }
      }
    };
    await Promise.all(Array.from({ length: pending }, run));
    return found;
  },
};

serveCalls<Calls>(async () => answers, ["inspect"]);
