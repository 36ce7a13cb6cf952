import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { defineCustomMachine, defineMachine } from "../../src/index.ts";
import { Host, read, withHosts } from "./hosts.ts";

interface Order {
  readonly tags: string[];
  readonly bytes: Uint8Array;
}

const order = (): Order => ({ tags: ["new"], bytes: Uint8Array.of(1) });

/** It keeps the command itself, and hands out the state itself. */
function add(orders: Order[], command: Order): Order[] {
  orders.push(command);
  return orders;
}

const Plain = defineMachine("orders", {
  initial: (): Order[] => [],
  apply: { add },
  query: { all: (orders) => orders },
});

const HandWritten = defineCustomMachine("orders", {
  create: () => ({ orders: [] as Order[], snapshot: () => [], restore: () => {} }),
  apply: { add: ({ orders }, command: Order) => add(orders, command) },
  query: { all: ({ orders }) => orders },
});

describe.each([
  ["initial", Plain],
  ["create", HandWritten],
])("with `%s`", (_, machine) => {
  it("each of many concurrent commands gets what apply returned at that moment", () =>
    withHosts(async ({ host }) => {
      const member = await host.start(machine);
      const numbers = Array.from({ length: 50 }, (_item, at) => at + 1);
      const results = await Promise.all(numbers.map(() => member.execute("add", order())));
      expect(results.map(({ length }) => length)).toEqual(numbers);
      const batch = await member.executeMany([
        ["add", order()],
        ["add", order()],
      ]);
      expect(batch.map(({ length }) => length)).toEqual([51, 52]);
    }));

  it("changing a command, a result or an answer does not change the state", () =>
    withHosts(async ({ host }) => {
      const spoil = (orders: Order[]): void => {
        for (const { tags, bytes } of orders.splice(0)) {
          tags.pop();
          bytes.fill(0);
        }
      };
      const member = await host.start(machine);
      const command = order();
      const result = member.execute("add", command);
      spoil([command]);
      spoil(await result);
      spoil(await read(member));
      expect(await read(member)).toEqual([order()]);
    }));
});

it("with a raw codec, the caller, the log and the state share no bytes", () =>
  withHosts(async (network) => {
    const Blobs = defineMachine("blobs", {
      commandCodec: rawCodec,
      resultCodec: rawCodec,
      initial: (): Uint8Array[] => [],
      apply: {
        add: (blobs, bytes: Uint8Array) => {
          blobs.push(bytes.reverse());
          return bytes;
        },
      },
      query: { all: (blobs) => blobs },
    });
    const member = await network.host.start(Blobs);
    const command = Uint8Array.of(1, 2);
    const result = member.execute("add", command);
    command.fill(7);
    (await result).fill(8);
    (await read(member))[0]?.fill(9);
    const late = await new Host(network, 2).start(Blobs);
    for (const one of [member, late]) expect(await read(one)).toEqual([Uint8Array.of(2, 1)]);
  }));

it("an async apply is refused before it has run", () => {
  const rules = { apply: { go: async () => 1 } };
  expect(() => defineMachine("late", { ...rules, initial: () => ({}) })).toThrow(/synchronous/);
  const create = () => ({ snapshot: () => [], restore: () => {} });
  expect(() => defineCustomMachine("late", { ...rules, create })).toThrow(/synchronous/);
});

it("a command fails if an ordinary function returns a promise for it", () =>
  withHosts(async ({ host }) => {
    const Late = defineMachine("late", {
      initial: () => ({}),
      apply: { go: () => Promise.reject(new Error("nobody handles this")) },
    });
    await expect((await host.start(Late)).execute("go")).rejects.toMatchObject({
      code: "HANDLER_FAILED",
      message: expect.stringContaining("synchronous"),
    });
  }));

it("an async query is refused before it has run", () => {
  const options = { initial: () => ({}), apply: {}, query: { total: async () => 1 } };
  expect(() => defineMachine("late", options)).toThrow('the query "total" must be synchronous');
});

it("a query that returns a promise fails, and leaves no unhandled rejection", () =>
  withHosts(async ({ host }) => {
    const Late = defineMachine("late", {
      initial: () => ({}),
      apply: {},
      query: { total: () => Promise.reject(new Error("nobody handles this")) },
    });
    const member = await host.start(Late);
    const refusal = 'the query "total" must be synchronous';
    await expect(member.query("total")).rejects.toThrow(refusal);
    await expect(member.watch("total")[Symbol.asyncIterator]().next()).rejects.toThrow(refusal);
  }));
