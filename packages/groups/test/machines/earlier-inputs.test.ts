// The compiler checks this file: each call must compile, unless it is marked.
import { expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  type CommandInput,
  defineMachine,
  type Group,
  type MachineDefinition,
  type QueryInput,
} from "../../src/index.ts";

type Version<Input, Previous> = MachineDefinition<
  object,
  Record<never, never>,
  { find(state: object, input: Input): number },
  Previous
>;

/** Returns a function that takes what the query takes whose versions have these inputs. */
const query =
  <Old, New>() =>
  (_input: QueryInput<Version<New, Version<Old, undefined>>, "find">): void => {};

type Page = { from: number };
type Filtered = { from: number; who?: string };

const initial = () => ({});
const First = defineMachine("shop", {
  initial,
  commands: { checked: z.object({ from: z.number() }) },
  apply: {
    checked: () => 1,
    clear: () => 1,
    stamp: (_state, _input, { term }) => term,
    drop: (_, page: Page) => page.from,
    trim: (_, page: Page) => page.from,
  },
  query: { all: () => 1, page: (_, page: Page) => page.from, mended: (_, _who?: string) => 1 },
});
const rules = {
  initial,
  apply: {
    checked: (_: object, _page: Filtered) => 2,
    clear: (_: object, _who?: string) => 2,
    stamp: (_: object, _who?: string) => 2,
    drop: (_: object, _page: Filtered) => 2,
    trim: (_: object, _page: { from: number; who?: string | undefined }) => 2,
  },
  query: {
    all: (_: object, _who?: string) => 2,
    page: (_: object, _page: Filtered) => 2,
    mended: (_: object, _who?: string) => 2,
    fresh: (_: object, _who: string) => 2,
  },
};
const Second = defineMachine("shop", {
  ...rules,
  version: 2,
  previous: First,
  commands: { trim: z.object({ from: z.number(), who: z.string().optional() }) },
});
const Third = defineMachine("shop", {
  ...rules,
  version: 3,
  previous: Second,
  apply: { drop: rules.apply.drop },
});

test("a query takes no input, and no field, that an earlier handler lacks", () => {
  const calls = (shop: Group<typeof Second>, filter: Filtered) => [
    shop.query("all"),
    shop.query("all", undefined, { consistency: "strong" }),
    shop.query("page", { from: 0 }),
    shop.query("mended", "ann"),
    shop.query("fresh", "ann"),
    // @ts-expect-error: the first version would answer for everybody
    shop.query("all", "ann"),
    // @ts-expect-error: so it would in a watch
    shop.watch("all", "ann"),
    // @ts-expect-error: the first version lacks the field
    shop.query("page", { from: 0, who: "ann" }),
    // @ts-expect-error: a variable may have the field too
    shop.query("page", filter),
  ];
  expectTypeOf(calls).toBeFunction();
  expectTypeOf<QueryInput<typeof Second, "mended">>().toEqualTypeOf<string | undefined>();
});

test("the type that the compiler names in its error says what to do", () => {
  expectTypeOf<NonNullable<QueryInput<typeof Second, "all">>>().toHaveProperty(
    "an earlier version would ignore this input: let its handler take it, or use a new name",
  );
});

test("a command is held to its earlier handlers too, unless they have a schema", () => {
  const calls = (shop: Group<typeof Second>) => [
    shop.execute("clear"),
    shop.execute("checked", { from: 0, who: "ann" }),
    shop.executeMany([["clear"], ["stamp"], ["drop", { from: 0 }], ["trim", { from: 0 }]]),
    // @ts-expect-error: the first version would clear everything
    shop.execute("clear", "ann"),
    // @ts-expect-error: the first version names its input only to reach the context
    shop.feed("stamp", "ann"),
    // @ts-expect-error: the first version lacks the field
    shop.executeMany([["drop", { from: 0, who: "ann" }]]),
    // @ts-expect-error: only the second version has a schema
    shop.execute("trim", { from: 0, who: "ann" }),
  ];
  expectTypeOf(calls).toBeFunction();
});

test("every earlier version counts, not only the last", () => {
  expectTypeOf<Page>().toExtend<QueryInput<typeof Third, "page">>();
  expectTypeOf<Filtered>().not.toExtend<QueryInput<typeof Third, "page">>();
  expectTypeOf<Filtered>().not.toExtend<CommandInput<typeof Third, "drop">>();
  expectTypeOf<string>().not.toExtend<QueryInput<typeof Third, "all">>();
  expectTypeOf<QueryInput<typeof Third, "fresh">>().toEqualTypeOf<string>();

  type Lists<Item> = { list: Item[]; set: Set<Item>; map: Map<string, Item> };
  type Earlier = Version<Lists<Filtered>, Version<Lists<Page>, undefined>>;
  const find = (_: QueryInput<Version<Lists<Filtered & { to?: number }>, Earlier>, "find">) => {};
  find({ list: [], set: new Set(), map: new Map() });
  find({ list: [{ from: 0 }], set: new Set([{ from: 0 }]), map: new Map([["a", { from: 0 }]]) });
  // @ts-expect-error: the second version has the field, but the first lacks it
  find({ list: [{ from: 0, who: "ann" }], set: new Set(), map: new Map() });
});

test("a field keeps what either version demands of it", () => {
  query<Filtered, Page>()({ from: 0 });
  query<{ from?: number }, { from?: number; to?: number }>()({});
  query<Page | undefined, Filtered | undefined>()(undefined);
  query<Page, Page & { who?: string | undefined }>()({ from: 0, who: undefined });
  query<void, Page | undefined>()(undefined);
  query<Page | undefined, void>()(undefined);
  query<never, void>()(undefined);
  // @ts-expect-error: the earlier version needs the field
  query<Page, Partial<Filtered>>()({});
  // @ts-expect-error: the earlier version needs a field that the new one has dropped
  query<Page, { to?: number }>()({});
  // @ts-expect-error: an index signature does not provide the field
  query<Page, Record<string, number>>()({});
  // @ts-expect-error: the earlier version needs a number
  query<Page, { from: number | string }>()({ from: "0" });
  // @ts-expect-error: the earlier version would ignore a field that the new one needs
  query<Page, Required<Filtered>>()({ from: 0, who: "ann" });
});

test("fields count at any depth, also in arrays, tuples, maps, sets and records", () => {
  type Nest<Item> = {
    one?: { page: Item };
    list?: readonly Item[];
    pair?: [string, Item];
    map?: Map<string, Item>;
    set?: ReadonlySet<Item>;
    record?: Record<string, Item>;
  };
  const find = query<Nest<Page>, Nest<Filtered>>();
  const [page, filter] = [{ from: 0 }, { from: 0, who: "ann" }] as [Page, Required<Filtered>];
  find({ one: { page }, list: [page], pair: ["a", page], record: { page } });
  find({ map: new Map([["a", page]]), set: new Set([page]) });
  find({ map: new Map(), set: new Set(), list: [] });
  // @ts-expect-error: in an object
  find({ one: { page: filter } });
  // @ts-expect-error: in an array
  find({ list: [filter] });
  // @ts-expect-error: in a tuple
  find({ pair: ["a", filter] });
  // @ts-expect-error: in a map
  find({ map: new Map([["a", filter]]) });
  // @ts-expect-error: in a set
  find({ set: new Set([filter]) });
  // @ts-expect-error: in a record
  find({ record: { filter } });
});

test("each member of a union is compared with its own earlier form", () => {
  type Mine = { kind: "mine"; who: string };
  const find = query<
    { kind: "all" } | Mine | string,
    { kind: "all"; who?: string } | Mine | string
  >();
  find({ kind: "all" });
  find({ kind: "mine", who: "ann" });
  find("ann");
  // @ts-expect-error: only the other member had this field
  find({ kind: "all", who: "ann" });

  const either = query<Page | { id: string }, Page | Required<Filtered> | { id: string }>();
  either({ from: 0 });
  either({ id: "7" });
  // @ts-expect-error: it also fits `Page`, but means more
  either({ from: 0, who: "ann" });
});

test("dates, bytes, brands and instances are values, whose methods are no fields", () => {
  class Money {
    readonly #cents = 0;
    format(): string {
      return String(this.#cents);
    }
  }
  type Id = string & { readonly brand: "id" };
  type Old = { at: Date | number; bytes: Uint8Array; id: string; price: Money | null };
  type New = { at: Date; bytes: Uint8Array<ArrayBuffer>; id: Id; price: Money; who?: string };
  const bytes = new Uint8Array();
  query<Old, New>()({ at: new Date(), bytes, id: "7" as Id, price: new Money() });
  query<Iterable<string>, string[]>()(["a"]);
});

test("recursive types are checked at every level", () => {
  type Tree = { name: string; children: Tree[] };
  type Marked = { name: string; isHidden?: boolean; children: Marked[] };
  const find = query<Tree, Marked>();
  find({ name: "a", children: [{ name: "b", children: [] }] });
  // @ts-expect-error: a child has the new field
  find({ name: "a", children: [{ name: "b", isHidden: true, children: [] }] });

  type Json = string | Json[] | { [key: string]: Json };
  type WiderJson = string | number | WiderJson[] | { [key: string]: WiderJson };
  query<Json, WiderJson>()({ a: ["b", { c: "d" }] });
  type Sum = number | ["+", Sum, Sum];
  type Term = number | ["+" | "*", Term, Term];
  query<Sum, Term>()(["+", 1, ["+", 2, 3]]);
});

test("an earlier handler that takes anything ignores nothing, but a new one is held to the earlier input", () => {
  type Anything = ReturnType<typeof JSON.parse>;
  const filter = { from: 0, who: "ann" };
  query<unknown, Filtered>()(filter);
  query<Anything, Filtered>()(filter);
  query<object, Filtered>()(filter);
  query<Record<string, unknown>, Filtered>()(filter);
  query<Page, Record<string, number>>()({ from: 0 });
  query<Page, unknown>()({ from: 0 });
  query<never, Anything>()(undefined);
  // @ts-expect-error: the earlier handler lacks the field
  query<Page, Anything>()({ from: 0, who: "ann" });
  // @ts-expect-error: the earlier handler has no input
  query<never, Anything>()("ann");
  // @ts-expect-error: the earlier handler lacks the field, whatever its type
  query<Page, Page & { who?: Anything }>()(filter);
});
