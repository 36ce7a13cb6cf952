import { describe, expect, test, vi } from "vitest";
import {
  createGroupKey,
  defineCustomMachine,
  defineMachine,
  type Group,
  type MachineDefinition,
  Rejection,
  silentLogger,
} from "../../src/index.ts";
import { createTestCluster, createTestNode, type TestNode } from "../../src/testing.ts";
import { nextUnhandled } from "./unhandled.ts";

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const decode = (chunk: Uint8Array) => JSON.parse(new TextDecoder().decode(chunk));
const range = (length: number) => Array.from({ length }, (_, at) => at);
const read = async (group: Group) =>
  (await group.query("read", undefined, { consistency: "strong" })).value;

async function startGroup(machine: MachineDefinition, { founders = 1, hasDisk = true } = {}) {
  const cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const key = createGroupKey();
  const join = (node: TestNode, release = machine) =>
    node.groups.join(release, { key, founders, ...(!hasDisk && { storage: "memory" }) });
  const node = await cluster.addNode({ hasDisk });
  const group = await join(node);
  const nodes = [node];
  while (nodes.length < founders) nodes.push(await cluster.addNode({ hasDisk, setup: join }));
  await group.when.settled();
  const restart = async (how: "close" | "crash", release = machine) => {
    if (how === "crash") cluster.crash(node);
    await cluster.restart(node);
    return join(node, release);
  };
  return { cluster, nodes, group, join, restart, [Symbol.asyncDispose]: () => cluster.close() };
}

async function startAlone(machine: MachineDefinition) {
  const node = await createTestNode({ log: silentLogger });
  const group = await node.groups.join(machine, { key: createGroupKey(), founders: [node.peer] });
  return { node, group };
}

describe("a snapshot that loses the state", () => {
  const Users = defineCustomMachine("users", {
    create: () => {
      const users = new Map<string, unknown>();
      return {
        users,
        snapshot: () => [encode(users)], // JSON writes a Map as {}
        restore: (chunk: Uint8Array) => {
          for (const [name, user] of Object.entries(decode(chunk))) users.set(name, user);
        },
      };
    },
    apply: { add: ({ users }, name: string) => users.set(name, true).size },
    query: { read: ({ users }) => users.size },
  });

  test.each([
    { how: "close", hasDisk: true, founders: 1, idleMs: 0 },
    { how: "crash", hasDisk: true, founders: 1, idleMs: 0 },
    { how: "crash", hasDisk: true, founders: 3, idleMs: 2_000 },
    { how: "close", hasDisk: false, founders: 3, idleMs: 0 },
    { how: "crash", hasDisk: false, founders: 3, idleMs: 0 },
  ] as const)(
    "shows after a $how (disk: $hasDisk, members: $founders)",
    { tags: "slow" },
    async (row) => {
      await using scene = await startGroup(Users, row);
      await scene.group.execute("add", "ann");
      await scene.group.execute("add", "bob");
      await scene.cluster.advance(row.idleMs);
      expect(await read(scene.group)).toBe(2);
      expect(await read(await scene.restart(row.how))).toBe(0);
    },
  );

  test("shows on a member that is added later", async () => {
    await using scene = await startGroup(Users);
    await scene.group.execute("add", "ann");
    const later = await scene.join(await scene.cluster.addNode({ hasDisk: true }));
    expect([await read(scene.group), await read(later)]).toEqual([1, 0]);
  });
});

test("a snapshot that throws fails the test of a restart", { tags: "slow" }, async () => {
  const failure = nextUnhandled();
  const snapshot = () => [encode(1n)];
  const create = () => ({ snapshot, restore: () => {} });
  const rules = { create, apply: { add: () => {} }, query: { read: () => {} } };
  const scene = await startGroup(defineCustomMachine("totals", rules));
  await scene.group.execute("add", 1);
  await read(await scene.restart("close"));
  expect(String(await failure)).toMatch(/"totals" cannot be restored .*BigInt/);
  await expect(scene.cluster.close()).rejects.toBe(await failure);
});

describe("a release that changes a rule without a new version", () => {
  const release = (limit: number) =>
    defineMachine("account", {
      initial: () => ({ balance: 1_000 }),
      apply: {
        withdraw: (state, amount: number) => {
          if (amount > limit) throw new Rejection("over the limit");
          state.balance -= amount;
        },
      },
      query: { read: (state) => state.balance },
    });

  test("keeps an old withdrawal after a deploy", { tags: "slow" }, async () => {
    await using scene = await startGroup(release(1_000));
    await scene.group.execute("withdraw", 800);
    const group = await scene.restart("close", release(500));
    await expect(group.execute("withdraw", 800)).rejects.toThrow("over the limit");
    expect(await read(group)).toBe(200);
  });

  test("is refused after a crash, and the old release runs again", { tags: "slow" }, async () => {
    await using scene = await startGroup(release(1_000));
    await scene.group.execute("withdraw", 800);
    await scene.cluster.advance(2_000);
    const refusal = { code: "INCOMPATIBLE" };
    await expect(scene.restart("crash", release(500))).rejects.toMatchObject(refusal);
    expect(await read(await scene.restart("close"))).toBe(200);
  });
});

test("concurrent commands that return the state get their own results", async () => {
  const Invoices = defineMachine("invoices", {
    initial: () => ({ number: -1 }),
    apply: { next: (state) => Object.assign(state, { number: state.number + 1 }) },
  });
  await using scene = await startGroup(Invoices);
  const results = await Promise.all(range(50).map(() => scene.group.execute("next")));
  expect(results).toEqual(range(50).map((number) => ({ number })));
});

test.each(["results", "states"])(
  "differing %s are a problem within a minute",
  { tags: "slow" },
  async (subject) => {
    let lastId = 0;
    const order = (ids: number[]) => (subject === "results" ? ++lastId : ids.push(++lastId));
    const rules = { initial: (): number[] => [], apply: { order } };
    await using scene = await startGroup(defineMachine("orders", rules), { founders: 3 });
    await scene.group.execute("order", "a book");
    await scene.cluster.advance(60_000);
    for (const node of scene.nodes)
      expect(JSON.stringify(node.status.value.problems)).toContain(
        `${subject} of the members differ`,
      );
  },
);

test("a snapshot from a generator does not include the commands that follow it", {
  tags: "slow",
}, async () => {
  let snapshots = 0;
  const machine = defineCustomMachine("payments", {
    create: () => {
      const payments: string[] = [];
      return {
        payments,
        *snapshot() {
          snapshots++;
          // The snapshot is so large that writing it takes several turns.
          for (const payment of payments) yield encode(payment.padEnd(100_000));
        },
        restore: (chunk: Uint8Array) => void payments.push(decode(chunk)),
      };
    },
    apply: { pay: ({ payments }, payment: string) => void payments.push(payment) },
    query: { read: ({ payments }) => payments.length },
  });
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const node = await cluster.addNode({ hasDisk: true });
  const options = { key: createGroupKey(), founders: 1, tuning: { snapshotEntries: 30 } };
  const group = await node.groups.join(machine, options);
  await group.when.online();
  for (const number of range(40)) await group.execute("pay", `payment ${number}`);
  await cluster.advance(2_000);
  expect(snapshots).toBe(1);
  cluster.crash(node);
  await cluster.restart(node);
  expect(await read(await node.groups.join(machine, options))).toBe(40);
});

describe("the checks of a plain state", () => {
  class Money {}
  const Shop = defineMachine("shop", {
    initial: () => ({ items: new Map<unknown, unknown>(), prices: [2, 1] }),
    apply: {
      add: (state, item: string | number) => {
        state.items.set(item, item === "class" ? new Money() : { count: 1 });
        if (item === "reject") throw new Rejection("sold out");
        if (item === "throw") throw new Error("a bug");
        return item === "function" ? () => {} : undefined;
      },
    },
    query: { sort: (state) => state.prices.sort() },
  });
  const call = {
    execute: (group: Group, item: string) => group.execute("add", item),
    query: (group: Group, name: string) => group.query(name),
  };
  const fill = async (group: Group, thousands: number) => {
    for (const batch of range(thousands * 4))
      await group.executeMany(range(250).map((at) => ["add", batch * 250 + at]));
  };

  test.each([
    ["execute", "class", `command add('class'): state.items.get("class") is an instance of Money`],
    [
      "execute",
      "reject",
      `rejected the command add('reject') after changing state.items.get("reject")`,
    ],
    [
      "execute",
      "throw",
      `failed in the command add('throw') after changing state.items.get("throw")`,
    ],
    ["execute", "function", `command add('function') after changing state.items.get("function")`],
    ["query", "sort", `"shop" has changed state.prices[0] in the query sort()`],
  ] as const)("fail a test that catches the errors of %s(%j)", async (method, given, message) => {
    const failure = nextUnhandled();
    const { node, group } = await startAlone(Shop);
    await call[method](group, given).catch(() => {});
    expect(String(await failure)).toContain(message);
    await expect(node.close()).rejects.toBe(await failure);
  });

  const Till = defineMachine("till", {
    initial: () => ({ total: 0, sales: 0 }),
    apply: {
      reduce: ({ total, sales }, cents: number) => ({ sales: sales + 1, total: total + cents }),
      add: (state, cents: number) => {
        const before = { total: state.total, sales: state.sales };
        state.total += cents;
        return before;
      },
      quote: ({ total }, cents: number) => ({ total: total + cents }),
    },
    query: { read: ({ total }) => total },
  });

  test("fail a command that returns the next state instead of changing the state", async () => {
    const failure = nextUnhandled();
    const { node, group } = await startAlone(Till);
    await group.execute("reduce", 5);
    await expect(node.close()).rejects.toThrow(
      "has changed nothing in the command reduce(5), but has returned { sales: 1, total: 5 }",
    );
    await failure;
  });

  test("accept a result that is the former state, the unchanged state, or has other fields", async () => {
    const { node, group } = await startAlone(Till);
    expect(await group.execute("add", 5)).toEqual({ total: 0, sales: 0 });
    expect(await group.execute("add", 0)).toEqual({ total: 5, sales: 0 });
    expect(await group.execute("quote", 2)).toEqual({ total: 7 });
    await node.close();
  });

  test("accept a result that counts the lists of the state under their names", async () => {
    const Seats = defineMachine("seats", {
      initial: () => ({ taken: ["ann"], waiting: [] as string[] }),
      apply: {
        book: ({ taken, waiting }, guest: string) => {
          if (!taken.includes(guest)) taken.push(guest);
          return { taken: taken.length, waiting: waiting.length };
        },
      },
    });
    const { node, group } = await startAlone(Seats);
    expect(await group.execute("book", "ann")).toEqual({ taken: 1, waiting: 0 });
    await node.close();
  });

  test("cover every command while the state is small", { tags: "slow" }, async () => {
    const failure = nextUnhandled();
    const { node, group } = await startAlone(Shop);
    for (const _ of range(8)) await group.executeMany(range(250).map((at) => ["add", at % 30]));
    await expect(group.execute("add", "reject")).rejects.toThrow("sold out");
    await expect(node.close()).rejects.toThrow("command add('reject') after changing");
    await failure;
  });

  test.each([
    ["execute", "class", 11, `add('class') or an earlier command: state.items.get("class") is`],
    ["query", "sort", 1, "state.prices[0] in the query sort()"],
  ] as const)(
    "find %s(%j) after %i,000 commands",
    { tags: "slow" },
    async (method, given, thousands, message) => {
      const failure = nextUnhandled();
      const { node, group } = await startAlone(Shop);
      using warn = vi.spyOn(console, "warn").mockImplementation(() => {});
      await fill(group, thousands);
      expect(warn.mock.calls).toEqual([[expect.stringContaining('"shop" is too large to check')]]);
      await call[method](group, given);
      await expect(node.close()).rejects.toThrow(message);
      await failure;
    },
  );

  const nextShop = (till: object) =>
    defineMachine("shop", {
      version: 2,
      previous: Shop,
      initial: () => ({ till: {} }),
      migrate: () => ({ till }),
      apply: {},
      query: { read: (state) => state.till },
    });

  test("accept a migration, which survives a crash", async () => {
    await using scene = await startGroup(Shop);
    await scene.group.execute("add", "nail");
    const next = nextShop({ cents: 5 });
    await scene.restart("close", next);
    await scene.cluster.advance(10_000);
    expect(await read(await scene.restart("crash", next))).toEqual({ cents: 5 });
  });

  test("fail a migration to a state that cannot be encoded", async () => {
    const failure = nextUnhandled();
    const { cluster, group, restart } = await startGroup(Shop);
    await group.execute("add", "nail");
    await restart("close", nextShop(new Money()));
    await cluster.advanceUntil(failure, { withinMs: 10_000 });
    await expect(cluster.close()).rejects.toThrow(
      "migration to version 2: state.till is an instance",
    );
  });
});
