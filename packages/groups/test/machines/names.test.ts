import { rawCodec } from "@mosaik/primitives";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  type CommandInput,
  defineCustomMachine,
  defineMachine,
  type Group,
  type MachineDefinition,
  type MachineFiles,
  type QueryInput,
  type QueryName,
} from "../../src/index.ts";
import type { StateMachine } from "../../src/internal.ts";
import { Tally } from "../cluster.ts";
import { openModel } from "../model-machine.ts";
import { Host, read, withHosts } from "./hosts.ts";

const Seats = defineMachine("seats", {
  initial: () => ({ guests: new Map<string, string>() }),
  commands: {
    book: z.object({ seat: z.string(), guest: z.string().default("nobody") }),
    cancel: z.string(),
  },
  apply: {
    book: (state, { seat, guest }) => state.guests.set(seat, guest).size,
    cancel: (state, seat) => state.guests.delete(seat),
    block: (state, seats: string[]) => seats.map((seat) => state.guests.set(seat, "").size),
    clear: (state) => state.guests.clear(),
    term: (_state, _input, { term }) => term,
  },
  query: {
    guest: (state, seat: string) => state.guests.get(seat),
    sold: (state) => state.guests.size,
  },
});

const SeatsWithTips = defineMachine("seats", {
  version: 2,
  previous: Seats,
  migrate: (state) => ({ ...state, tips: 0 }),
  initial: () => ({ ...Seats.initial(), tips: 0 }),
  commands: { ...Seats.commands, tip: z.number() },
  apply: {
    ...Seats.apply,
    tip: (state, cents) => (state.tips += cents),
    cancel: (state, seat) => ({ wasBooked: state.guests.delete(seat) }),
  },
  query: { ...Seats.query, tips: (state) => state.tips, sold: (state) => [...state.guests.keys()] },
});

const strong = { consistency: "strong" } as const;

test("each command and query has its own types, with or without a schema and an input", () =>
  withHosts(async ({ host }) => {
    const seats: Group<typeof Seats> = await host.start(Seats);
    const results = [
      await seats.execute("book", { seat: "1A" }),
      await seats.execute("cancel", "1B"),
      await seats.execute("block", ["2A"]),
      await seats.execute("term"),
      (await seats.query("guest", "1A")).value,
      (await seats.query("sold", undefined, strong)).value,
    ] as const;
    expect(results).toEqual([1, false, [2], seats.status.value.term, "nobody", 2]);
    expectTypeOf(results).toEqualTypeOf<
      readonly [number, boolean, number[], number, string | undefined, number]
    >();

    const batch = await seats.executeMany([["cancel", "1A"], ["term"], ["block", ["3A"]]]);
    expect(batch).toEqual([true, seats.status.value.term, [2]]);
    expectTypeOf(batch).toEqualTypeOf<[boolean, number, number[]]>();
    const mapped = await seats.executeMany(["2A", "9Z"].map((seat) => ["cancel", seat]));
    expect(mapped).toEqual([true, false]);
    expectTypeOf(mapped).toEqualTypeOf<boolean[]>();
    // So the compiler refuses options in the place of the input.
    expectTypeOf<QueryInput<typeof Seats, "sold">>().toEqualTypeOf<undefined>();
    expectTypeOf<CommandInput<typeof Seats, "clear">>().toEqualTypeOf<undefined>();
  }));

test("a call that the compiler refuses is refused at run time too, and nothing is applied", () =>
  withHosts(async ({ host }) => {
    const seats = await host.start(Seats);
    // @ts-expect-error: there is no such command
    await expect(seats.execute("toString")).rejects.toThrow(
      'has no command "toString": it has "block", "book"',
    );
    // @ts-expect-error: the name is missing
    await expect(seats.execute({ seat: "1A" })).rejects.toThrow("needs its name before its input");
    // @ts-expect-error: there is no such query
    await expect(seats.query("free")).rejects.toThrow('has no query "free"');
    // @ts-expect-error: the input belongs to another command
    await expect(seats.execute("book", "1A")).rejects.toMatchObject({ code: "INVALID_VALUE" });
    const mixed = [["book", { seat: "1A" }], "clear"] as const;
    // @ts-expect-error: the second command is not a pair
    await expect(seats.executeMany(mixed)).rejects.toThrow("a pair of name and input");
    expect((await seats.query("sold", undefined, strong)).value).toBe(0);
  }));

test(
  "until the switch, new names are refused and old names give the old types",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const [first, ...others] = network.hosts;
      await (await network.startAll(() => Seats))[0].execute("book", { seat: "1A" });
      const seats = await first.start(SeatsWithTips);
      const refusal = { code: "INCOMPATIBLE", detail: "rollout" };
      await expect(seats.execute("tip", 5)).rejects.toMatchObject(refusal);
      await expect(seats.feed("tip", 5)).rejects.toMatchObject(refusal);
      await expect(seats.executeMany([["clear"], ["tip", 5]])).rejects.toMatchObject(refusal);
      await expect(seats.query("tips")).rejects.toMatchObject(refusal);
      await expect(seats.query("tips", undefined, strong)).rejects.toMatchObject(refusal);
      const ask = async () =>
        [await seats.execute("cancel", "9Z"), (await seats.query("sold")).value] as const;
      expectTypeOf(ask).returns.resolves.toEqualTypeOf<
        readonly [boolean | { wasBooked: boolean }, number | string[]]
      >();
      expect(await ask()).toEqual([false, 1]);

      for (const host of others) await (await host.start(SeatsWithTips)).when.settled();
      await network.sleep(5_000);
      expect(await ask()).toEqual([{ wasBooked: false }, ["1A"]]);
      expect((await seats.execute("tip", 5)) satisfies number).toBe(5);
    }),
);

test("a new query is refused in a group that has had no command, and whose members lack it", () =>
  withHosts(async (network) => {
    await network.startAll(() => Seats);
    const seats = await network.hosts[0].start(SeatsWithTips);
    await expect(seats.query("tips", undefined, strong)).rejects.toMatchObject({
      detail: "rollout",
    });
  }));

test.each(["before", "after"])(
  "an observer that starts %s the members of a new group can use their latest names",
  (order) =>
    withHosts(async (network) => {
      if (order === "after") await network.startAll(() => SeatsWithTips);
      const seats = await new Host(network).start(SeatsWithTips, { participation: "observer" });
      if (order === "before") for (const host of network.hosts) await host.start(SeatsWithTips);
      const [tips] = await Promise.all([seats.execute("tip", 5), seats.query("tips")]);
      expect(tips).toBe(5);
    }),
);

test(
  "a member with `open` halts at a command that it lacks, and the next release continues from its files",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const applied: number[] = [];
      const create = (): StateMachine<number, number, "all", number> => {
        const tally = new Tally();
        const apply = (amount: number) => {
          applied.push(amount);
          tally.total += amount;
          return tally.total;
        };
        return Object.assign(tally, { apply, query: () => tally.total });
      };
      const form = { create, open: (files: MachineFiles) => openModel(files, create()) };
      const Old = defineCustomMachine("sum", {
        ...form,
        apply: { add: (sum, amount: number, context) => sum.apply(amount, context) },
        query: { all: (sum) => sum.query("all") },
      });
      const New = defineCustomMachine("sum", {
        ...form,
        apply: { ...Old.apply, double: (sum, _, context) => sum.apply(sum.query("all"), context) },
        query: Old.query,
      });
      const [first, , last] = network.hosts;
      await (await network.startAll((host) => (host === 2 ? Old : New)))[2].execute("add", 5);
      const outdated = await last.start(Old); // closing has made a checkpoint
      const member = await first.start(New);
      await Promise.all([outdated.when.settled(), member.when.settled()]);

      // It halts in the middle of an entry, whose first command must not be applied twice.
      expect(await member.executeMany([["add", 1], ["double"]])).toEqual([6, 12]);
      await network.until(() => outdated.status.value.state === "halted");
      expect(outdated.status.value.reason).toContain('"double", which this release lacks');
      await network.sleep(10_000);

      applied.length = 0;
      const upgraded = await last.start(New);
      expect([await read(upgraded), upgraded.me, applied]).toEqual([12, outdated.me, [1, 6]]);
      await network.sleep(10_000);
      expect(network.problems).toEqual([[], [], []]);
    }),
);

test("an input must also suit the earlier handlers that have no schema", () => {
  const Next = defineMachine("seats", {
    version: 2,
    previous: Seats,
    initial: Seats.initial,
    apply: { cancel: (_, row: number) => row, block: (_, seats: string[] | "all") => seats },
    query: { guest: (_, seat: string | number) => seat },
  });
  expectTypeOf<CommandInput<typeof Next, "cancel">>().toEqualTypeOf<number>();
  expectTypeOf<"all">().not.toExtend<CommandInput<typeof Next, "block">>();
  expectTypeOf<QueryInput<typeof Next, "guest">>().toEqualTypeOf<string>();
  expect(Next.previous).toBe(Seats);
});

test("a version with other fields needs `migrate`, even if the compiler is content", () => {
  const next = { version: 2, previous: Seats, apply: {} };
  expect(() => defineMachine("seats", { ...next, initial: () => ({}) })).toThrow(
    'compared with version 1, version 2 of the machine "seats" lacks the field "guests", so it needs `migrate`',
  );
});

test("a changed copy of a definition is refused, because its changes would be ignored", () =>
  withHosts(async ({ host }) => {
    await expect(host.start({ ...Seats, query: {} })).rejects.toThrow("made by defineMachine()");
  }));

test("a schema without a handler is refused", () => {
  const options = { initial: Seats.initial, commands: Seats.commands, apply: {} };
  // @ts-expect-error: the handlers are missing
  expect(() => defineMachine("seats", options)).toThrow("has a schema, but no handler");
});

test("each kind of machine needs its own option for the state, and refuses the other", () => {
  const create = () => ({ snapshot: () => [], restore: () => {} });
  const both = { initial: () => ({}), create, apply: {} };
  expect(() => defineMachine("idle", both)).toThrow('has no option "create"');
  expect(() => defineCustomMachine("idle", both)).toThrow('has no option "initial"');
  // @ts-expect-error: the state is missing
  expect(() => defineMachine("idle", { apply: {} })).toThrow("initial must be a function");
  // @ts-expect-error: the state is missing
  expect(() => defineCustomMachine("idle", { apply: {} })).toThrow("create must be a function");
});

test("a codec sees only inputs, and is not asked for a command without one", () =>
  withHosts(async ({ host }) => {
    const Blobs = defineMachine("blobs", {
      initial: () => ({}),
      commandCodec: rawCodec,
      apply: { measure: (_, bytes?: Uint8Array) => bytes?.length ?? "none" },
    });
    expectTypeOf<QueryName<typeof Blobs>>().toBeNever();
    const blobs = await host.start(Blobs);
    const results = blobs.executeMany([
      ["measure"],
      ["measure", new Uint8Array()],
      ["measure", Uint8Array.of(1)],
    ]);
    expect(await results).toEqual(["none", 0, 1]);
  }));

test("a codec is not asked either if a schema allows a command without an input", () =>
  withHosts(async ({ host }) => {
    const bytes = z.instanceof(Uint8Array);
    const measure = (_: object, input?: Uint8Array) => input?.length ?? "none";
    const Blobs = defineMachine("blobs", {
      initial: () => ({}),
      commandCodec: rawCodec,
      commands: { ping: z.void(), padded: bytes.default(Uint8Array.of(1)), measure: bytes },
      apply: { ping: () => "pong", padded: measure, measure },
    });
    const blobs = await host.start(Blobs);
    expect(await blobs.executeMany([["ping"], ["padded"]])).toEqual(["pong", 1]);
    // @ts-expect-error: the input is missing
    await expect(blobs.execute("measure")).rejects.toMatchObject({ code: "INVALID_VALUE" });
  }));

test("a version that reuses a handler without its schema is refused", () => {
  const next = { version: 2, previous: Seats, initial: Seats.initial, apply: Seats.apply };
  expect(() => defineMachine("seats", { ...next, commands: { cancel: z.string() } })).toThrow(
    'reuses the handler of "book" without its schema',
  );
});

test("code that is generic in the machine can pass its handle on as a `Group`", () => {
  const widen = <Machine extends MachineDefinition>(group: Group<Machine>): Group => group;
  expectTypeOf(widen<typeof Seats>).returns.toEqualTypeOf<Group>();
});

test("handlers get the type of a state that `create` writes inline", () =>
  withHosts(async ({ host }) => {
    const Tally = defineCustomMachine("tally", {
      create: () => ({
        total: 0,
        snapshot(): Uint8Array[] {
          return [Uint8Array.of(this.total)];
        },
        restore([total = 0]) {
          this.total = total;
        },
      }),
      commands: { add: z.number() },
      apply: { add: (state, amount) => (state.total += amount), echo: (_, text: string) => text },
      query: { exceeds: (state, limit: number) => state.total > limit },
    });
    const tally = await host.start(Tally);
    const results = [
      await tally.execute("add", 2),
      await tally.execute("echo", "a"),
      (await tally.query("exceeds", 1)).value,
    ] as const;
    expect(results).toEqual([2, "a", true]);
    expectTypeOf(results).toEqualTypeOf<readonly [number, string, boolean]>();
    expectTypeOf<QueryName<typeof Tally>>().toEqualTypeOf<"exceeds">();
  }));
