// Functions with several forms infer exact types without annotations, also in an application's generic functions.
// This file is only compiled.
import { defineSection, type Section } from "@mosaik/transport";
import {
  createNode,
  defineEventLog,
  defineFunction,
  defineStream,
  defineView,
  type EventLogDefinition,
  type FunctionDefinition,
  type LogView,
  type Node,
  type StreamDefinition,
  sharedNode,
  type View,
} from "mosaik";
import type { TestNode } from "mosaik/testing";
import { type Zones, zones } from "mosaik/zones";
import { z } from "zod";

/** Neither a wider nor a narrower type is assignable to this. */
type Exactly<Type> = (value: Type) => Type;
declare function typeOf<Type>(
  value: Type,
): unknown extends Type ? "untyped" : NoInfer<Exactly<Type>>;

const network = "shop";
const node = await createNode({ network });
typeOf(node) satisfies Exactly<Node>;
typeOf(await sharedNode({ network, services: undefined })) satisfies Exactly<Node>;
const zoned = await createNode({ network, services: { zones: zones() } });
typeOf(zoned.zones) satisfies Exactly<Zones>;
export const annotated: Promise<Node> = createNode({ network });
// @ts-expect-error An annotation does not add a service.
export const wishful: typeof zoned = await createNode({ network });
// @ts-expect-error The node may lack the service.
await createNode({ network, services: node.closing.aborted ? { zones: zones() } : undefined });

const Count = defineFunction("count", { output: z.number() });
typeOf(await node.functions.call(Count)) satisfies Exactly<number>;
await node.functions.call(Count, undefined, { timeoutMs: 100 });

export function call<Input, Output>(
  definition: FunctionDefinition<Input, Output>,
  input: Input,
): Promise<Output> {
  return node.functions.call(definition, input, { timeoutMs: 100 });
}

const Total = defineView("total", {
  from: defineEventLog("sales", { schema: z.number() }),
  initial: () => 0,
  reduce: (sum, cents, { offset }) => sum + cents + offset,
});
typeOf(node.views.fold(Total)) satisfies Exactly<LogView<number>>;
const Live = defineView("live", {
  from: defineStream("sales", { schema: z.number() }),
  acceptPartial: true,
  key: (_, { producer }) => producer,
  initial: () => 0,
  reduce: (sum, cents) => sum + cents,
});
typeOf(node.views.fold(Live, { producers: "all", peers: () => true })) satisfies Exactly<
  View<number>
>;
// @ts-expect-error a view of a stream must say whether its producers are parts or copies
node.views.fold(Live);

export function countEvents<Event>(
  from: EventLogDefinition<Event>,
  key: (event: Event) => string,
): LogView<number> {
  return node.views.fold(
    defineView("count", { from, key, initial: () => 0, reduce: (count) => count + 1 }),
  );
}

export function sum<Log extends EventLogDefinition<number>>(from: Log): LogView<number> {
  return node.views.fold(defineView("sum", { from, initial: () => 0, reduce: (a, b) => a + b }));
}

export function countItems<Item>(
  from: StreamDefinition<Item>,
  key: (item: Item) => string,
): View<number> {
  return node.views.fold(
    defineView("count", {
      from,
      key,
      acceptPartial: true,
      initial: () => 0,
      reduce: (count) => count + 1,
    }),
    { producers: ({ tags }) => [...tags].join() },
  );
}

const Size = defineSection("size", { version: 1, value: z.number() });
typeOf(Size) satisfies Exactly<Section<number>>;
const SizeOf = defineSection("size", { version: 1, value: z.number(), query: z.string() });
typeOf(SizeOf) satisfies Exactly<Section<number, string>>;

declare const testNode: TestNode;
const met = testNode.advanceUntil(() => true);
typeOf(met) satisfies Exactly<Promise<void>>;
typeOf(await testNode.advanceUntil(Promise.resolve(1))) satisfies Exactly<number>;
