import { expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { type CommandInput, defineMachine, type Group, type QueryName } from "../../src/index.ts";
import { read, withHosts } from "./hosts.ts";

class Money {
  cents = 0;
}

it("the types of the state, commands, results, queries and answers are inferred", () =>
  withHosts(async ({ host }) => {
    const Counter = defineMachine("counter", {
      commands: { add: z.object({ add: z.number().default(2) }) },
      initial: () => ({ total: 0 }),
      apply: {
        add: (state, command) => {
          expectTypeOf(state).toEqualTypeOf<
            { total: number } & { readonly [Symbol.species]?: never }
          >();
          expectTypeOf(command).toEqualTypeOf<{ add: number }>();
          state.total += command.add;
          return state.total;
        },
      },
      query: { all: (state) => BigInt(state.total) },
    });
    const member = await host.start(Counter);
    expectTypeOf(member).toEqualTypeOf<Group<typeof Counter>>();
    expectTypeOf<CommandInput<typeof Counter, "add">>().toEqualTypeOf<{
      add?: number | undefined;
    }>();
    expectTypeOf<QueryName<typeof Counter>>().toEqualTypeOf<"all">();
    const results = [await member.execute("add", {}), await read(member)] as const;
    expectTypeOf(results).toEqualTypeOf<readonly [number, bigint]>();
    expect(results).toEqual([2, 2n]);
  }));

it("join fails if the initial state is no object, or contains an instance of a class", () =>
  withHosts(async ({ host }) => {
    const rules = { apply: {} };
    // @ts-expect-error: a number cannot be changed in place
    const Primitive = defineMachine("till", { ...rules, initial: () => 0 });
    await expect(host.start(Primitive)).rejects.toThrow(/an object.*in place/);
    const Till = defineMachine("till", { ...rules, initial: () => ({ cash: [new Money()] }) });
    await expect(host.start(Till)).rejects.toThrow("state.cash[0]");
  }));

it("a restored state keeps its values, its orders of iteration and its shared objects", () =>
  withHosts(async ({ host }) => {
    const order = (id: number) => ({ id, left: 5n, at: new Date(id), memo: Uint8Array.of(id) });
    type Order = ReturnType<typeof order>;
    let applied = 0;
    const Book = defineMachine("book", {
      initial: () => ({ byId: new Map<number, Order>(), open: new Set<Order>() }),
      apply: {
        fill: ({ byId, open }, id: number) => {
          applied++;
          const entry = byId.get(id) ?? order(id);
          entry.left--;
          byId.set(id, entry);
          open.add(entry);
        },
      },
      query: { all: ({ byId, open }) => [[...byId.values()], [...open]] },
    });
    await (await host.start(Book)).executeMany([
      ["fill", 9],
      ["fill", 3],
    ]);
    const restored = await host.start(Book);
    await restored.execute("fill", 9);
    const orders = [
      { ...order(9), left: 3n },
      { ...order(3), left: 4n },
    ];
    expect(await read(restored)).toEqual([orders, orders]);
    expect(applied).toBe(3);
  }));

it("an instance of a class that a command stores is a problem with its path, and the log is kept", () =>
  withHosts(async (network) => {
    const { host } = network;
    const Till = defineMachine("till", {
      initial: () => ({ cash: [] as Money[] }),
      apply: {
        add: ({ cash }) => cash.push(new Money()),
        empty: ({ cash }) => cash.splice(0).length,
      },
      query: { all: ({ cash }) => cash.length },
    });
    const member = await host.start(Till, { tuning: { snapshotEntries: 4, snapshotTrailing: 1 } });
    for (let count = 0; count < 10; count++) await member.execute("add");
    const isReported = () => host.problems.includes("group.state-unsupported");
    await network.until(isReported);
    expect(JSON.stringify(host.node.status.value.problems)).toContain("state.cash[0]");
    const restarted = await host.start(Till);
    await network.until(isReported, 10_000);
    expect(await restarted.execute("empty")).toBe(10);
    await network.until(() => !isReported());
  }));
