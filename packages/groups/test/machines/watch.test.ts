import { describe, expect, it } from "vitest";
import { defineMachine, downloadSnapshot, uploadSnapshot } from "../../src/index.ts";
import { at } from "../cluster.ts";
import { account } from "./account.ts";
import { Host, read, withHosts } from "./hosts.ts";

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const list = (asked: () => void) =>
  defineMachine("list", {
    initial: () => ({ items: new Set<string>() }),
    apply: { add: (state, item: string) => void state.items.add(item) },
    query: {
      all: (state) => {
        asked();
        return [...state.items];
      },
    },
  });

it("it asks only while its reader waits, once for each batch, and yields only what differs", () =>
  withHosts(async (network) => {
    let asked = 0;
    const member = await network.host.start(list(() => asked++));
    using answers = member.watch("all");
    expect((await answers.next()).value.value).toEqual([]);
    for (const item of ["a", "b"]) await member.execute("add", item);
    await network.sleep(5_000);
    expect(asked).toBe(1);
    // What the reader does to an answer is not a difference.
    expect((await answers.next()).value.value.splice(0)).toEqual(["a", "b"]);
    const next = answers.next();
    await member.executeMany([
      ["add", "a"],
      ["add", "b"],
    ]);
    await network.sleep(5_000);
    expect(asked).toBe(3);
    await member.execute("add", "c");
    expect((await next).value.value).toEqual(["a", "b", "c"]);
  }));

it(
  "an observer's watch begins with the present state, and outlasts the loss of the quorum",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const [member] = await network.startAll(() => account());
      await member.execute("withdraw", 10);
      const observer = await new Host(network, 3).start(account(), { participation: "observer" });
      using answers = observer.watch("all");
      expect((await answers.next()).value.value).toBe(90);
      const next = answers.next();
      for (const host of network.hosts) host.crash();
      await network.sleep(30_000);
      await at(await network.startAll(() => account()), 0).execute("withdraw", 10);
      expect((await next).value.value).toBe(80);
    }),
);

it(
  "it follows every member to a restored state, and never shows the initial state",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const members = await network.startAll(() => account());
      const observer = await new Host(network, 3).start(account(), { participation: "observer" });
      await members[0].execute("withdraw", 10);
      const { node } = network.hosts[0];
      await using client = await node.diagnostics.inspect(node.peer);
      const file = await collect(downloadSnapshot(client, observer.id));
      await members[0].execute("withdraw", 10);
      const watches = [...members, observer].map((member) => member.watch("all"));
      for (const member of [...members, observer]) await read(member);
      for (const watch of watches) await watch.next();
      const next = watches.map(async (watch) => (await watch.next()).value.value);
      await uploadSnapshot(client, observer.id, file);
      expect(await Promise.all(next)).toEqual([90, 90, 90, 90]);
    }),
);

describe.each(["its first answer", "a change"])("a watch that waits for %s", (awaited) => {
  it.each(["signal", "return", "handle", "node"] as const)(
    "is ended at once and quietly by its %s",
    (what) =>
      withHosts(async (network) => {
        const { host } = network;
        const member = await host.start(account());
        const stop = new AbortController();
        const answers = member.watch("all", undefined, { signal: stop.signal });
        if (awaited === "a change") await member.when.online().then(() => answers.next());
        const next = answers.next();
        const ends = {
          signal: () => stop.abort(),
          return: () => answers.return(),
          handle: () => member.close(),
          node: () => host.close(),
        };
        void ends[what]();
        expect((await network.within(1, next)).done).toBe(true);
      }),
  );
});

it("it throws when its member halts", () =>
  withHosts(async (network) => {
    const [member, , wrong] = await network.startAll((host) =>
      account({ fee: host === 2 ? 1 : 0 }),
    );
    await member.execute("withdraw", 10);
    await expect(collect(wrong.watch("all"))).rejects.toMatchObject({ code: "HALTED" });
  }));

const cell = (asked: () => void = () => {}) =>
  defineMachine("cell", {
    initial: () => ({ value: 0 }),
    apply: { set: (state, value: number) => void Object.assign(state, { value }) },
    query: {
      plus: ({ value }, { more }: { more: number }) => {
        asked();
        return value < 0 ? [Symbol()] : [value + more];
      },
    },
  });

it("watches with equal plain inputs share a query, but neither inputs nor answers", () =>
  withHosts(async ({ host }) => {
    class Input {
      more = 1;
    }
    let asked = 0;
    const member = await host.start(cell(() => asked++));
    const first = { more: 1 };
    const inputs = [first, { more: 1 }, { more: 2 }, new Input(), new Input()];
    const watches = inputs.map((input) => member.watch("plus", input));
    const take = () =>
      Promise.all(watches.map(async (one) => (await one.next()).value.value.pop()));
    expect(await take()).toEqual([1, 1, 2, 1, 1]);
    first.more = 7;
    await member.execute("set", 10);
    expect(await take()).toEqual([11, 11, 12, 11, 11]);
    expect(asked).toBe(8);

    // The answer is forgotten with its last watch.
    for (const watch of watches) await watch.return();
    await member.watch("plus", { more: 1 }).next();
    expect(asked).toBe(9);
  }));

it("a slow reader delays no other, and misses an answer that has changed back", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(cell());
    using slow = member.watch("plus", { more: 0 });
    using quick = member.watch("plus", { more: 0 });
    await Promise.all([slow.next(), quick.next()]);
    for (const value of [1, 0]) {
      await member.execute("set", value);
      expect((await quick.next()).value.value).toEqual([value]);
    }
    await quick.return();
    const next = slow.next();
    await member.execute("set", 2);
    expect((await next).value.value).toEqual([2]);
  }));

it("every watch of a shared query throws when its answer cannot be copied", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(cell());
    await member.when.online();
    const ends = [1, 2].map(() => collect(member.watch("plus", { more: 0 })).catch(String));
    await member.execute("set", -1);
    for (const end of ends) expect(await end).toContain("answer[0] is a symbol");
  }));
