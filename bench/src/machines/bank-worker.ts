// A member of a group whose state has an object for each account, with default options.
import assert from "node:assert/strict";
import { createNode, defineMachine, type Group, parseGroupKey } from "mosaik";
import { z } from "zod";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { BankCalls } from "./calls.ts";

const pageSize = 100;
const accountsPerFill = 1_000;

const Bank = defineMachine("bank", {
  initial: () => ({
    total: 0,
    accounts: new Map<string, { owner: string; balance: number; nonce: number }>(),
  }),
  commands: { touch: z.object({ first: z.int(), count: z.int() }) },
  apply: {
    touch(state, { first, count }) {
      for (let at = first; at < first + count; at++) {
        const account = state.accounts.get(`account-${at}`);
        if (account) account.nonce++;
        else state.accounts.set(`account-${at}`, { owner: `owner-${at}`, balance: 100, nonce: 1 });
      }
      state.total += count;
      return state.total;
    },
  },
  query: {
    total: ({ total }) => total,
    account: ({ accounts }, at: number) => accounts.get(`account-${at}`),
    page: ({ accounts }) => {
      const values = accounts.values();
      return Array.from({ length: pageSize }, () => values.next().value);
    },
  },
});

let group: Group<typeof Bank>;
let accounts = 0;
let isStopped = false;

/** Spreads consecutive commands over the accounts. */
const accountOf = (command: number) => (command * 7_919) % accounts;
const repeat = (count: number, call: (number: number) => Promise<unknown>) =>
  keepPending(1, Number.POSITIVE_INFINITY, call, count);

const answers: Answers<BankCalls> = {
  async join({ key, founders, ...place }) {
    const node = await createNode({ ...place, data: false, listen: ["127.0.0.1:0"], mdns: false });
    group = await node.groups.join(Bank, { key: parseGroupKey(key), founders });
    return node.invite();
  },
  async reach(state) {
    await group.when[state]();
    return group.status.value.role === "leader";
  },
  total: async () => (await group.query("total", undefined, { consistency: "strong" })).value,
  usage: async () => ({ cpuUs: cpuUs(), megabytes: process.resourceUsage().maxRSS / 1_024 }),
  async fill(count) {
    for (; accounts < count; accounts += accountsPerFill)
      await group.execute("touch", { first: accounts, count: accountsPerFill });
  },
  async execute({ count = Number.POSITIVE_INFINITY, pending }) {
    let [commands, pauseMs, answeredMs] = [0, 0, performance.now()];
    const run = async (): Promise<void> => {
      while (commands < count && !isStopped) {
        await group.execute("touch", { first: accountOf(commands++), count: 1 });
        const nowMs = performance.now();
        pauseMs = Math.max(pauseMs, nowMs - answeredMs);
        answeredMs = nowMs;
      }
    };
    await Promise.all(Array.from({ length: pending }, run));
    return { commands, pauseMs };
  },
  async stop() {
    isStopped = true;
  },
  async query(count) {
    await repeat(count, async () =>
      assert.equal((await group.query("page")).value.length, pageSize),
    );
  },
  async watch({ query, watchers, count }) {
    const stop = new AbortController();
    const options = { signal: stop.signal };
    let [missing, seen] = [watchers, Promise.withResolvers<void>()];
    const readers = Array.from({ length: watchers }, async (_, at) => {
      const changes =
        query === "page"
          ? group.watch("page", undefined, options)
          : group.watch("account", at, options);
      for await (const _change of changes) if (--missing === 0) seen.resolve();
    });
    await seen.promise;
    await repeat(count, async (command) => {
      const first = accountOf(command);
      missing = query === "page" ? watchers * Number(first < pageSize) : Number(first < watchers);
      seen = Promise.withResolvers();
      await Promise.all([missing > 0 && seen.promise, group.execute("touch", { first, count: 1 })]);
      assert.equal(missing, 0);
    });
    stop.abort();
    await Promise.all(readers);
  },
};

serveCalls<BankCalls>(async () => answers, ["usage"]);
