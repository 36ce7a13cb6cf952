// The rule for transforms holds wherever a definition takes a schema. This package can reach all of those places.
import { inspect } from "node:util";
import { type Logger, type Schema, silentLogger } from "@mosaik/primitives";
import { validate } from "@mosaik/primitives/internal";
import { type } from "arktype";
import {
  createGroupKey,
  defineCell,
  defineEventLog,
  defineFunction,
  defineList,
  defineMachine,
  defineMap,
  defineOnce,
  definePresence,
  definePriorityQueue,
  defineQueue,
  defineSet,
  defineSignal,
  defineStream,
  defineTopic,
  itemsOf,
} from "mosaik";
import { createTestNode, type TestNode } from "mosaik/testing";
import * as v from "valibot";
import { expect, it } from "vitest";
import { z } from "zod";
import { createOutbox } from "../src/postgres/index.ts";
import { connect } from "./gateway/client.ts";

const mark = (text: string): string => `@${text}`;
const normalizing = [z.string().trim(), v.pipe(v.string(), v.trim()), type("string.trim")];
const converting = [
  z.string().transform(mark),
  z.string().transform(Number),
  v.pipe(v.string(), v.transform(mark)),
  v.pipe(v.string(), v.transform(Number)),
  type("string").pipe(mark),
  type("string").pipe((text) => Number(text)),
];
const [input, output] = [" 42 ", "42"];

/** Readers accept anything, so they show what has travelled. */
const anything = { schema: z.any() };

interface Trial {
  readonly node: TestNode;
  readonly name: string;
  readonly schema: Schema<string, string>;
  /** Waits for a write, and notes its error. */
  attempt(write: Promise<unknown>): Promise<unknown>;
}

/** Each place writes the input, and returns what has arrived, if anything. */
const places: Record<string, (trial: Trial) => Promise<unknown>> = {
  async "the value of a map"({ node, name, schema, attempt }) {
    await attempt((await node.open(defineMap(name, { schema }))).set("a", input));
    return (await node.open(defineMap(name, anything))).get("a");
  },
  async "the key of a map"({ node, name, schema, attempt }) {
    await attempt((await node.open(defineMap(name, { key: schema, ...anything }))).set(input, 1));
    return first((await node.open(defineMap(name, anything))).keys());
  },
  async "an update"({ node, name, schema, attempt }) {
    const map = await node.open(defineMap(name, { schema }));
    await attempt(map.update("a", () => input, { initial: "" }));
    return (await node.open(defineMap(name, anything))).get("a");
  },
  async "a transaction"({ node, name, schema, attempt }) {
    await attempt(node.transaction((tx) => tx.open(defineMap(name, { schema })).set("a", input)));
    return (await node.open(defineMap(name, anything))).get("a");
  },
  async "a set"({ node, name, schema, attempt }) {
    await attempt((await node.open(defineSet(name, { schema }))).add(input));
    return first((await node.open(defineSet(name, anything))).values());
  },
  async "a cell"({ node, name, schema, attempt }) {
    await attempt((await node.open(defineCell(name, { schema }))).set(input));
    return (await node.open(defineCell(name, anything))).get();
  },
  async "a write-once value"({ node, name, schema, attempt }) {
    await attempt((await node.open(defineOnce(name, { schema }))).setIfAbsent(input));
    return (await node.open(defineOnce(name, anything))).get();
  },
  async "a list"({ node, name, schema, attempt }) {
    await attempt((await node.open(defineList(name, { schema }))).push(input));
    return (await node.open(defineList(name, anything))).at(0);
  },
  async "a priority queue"({ node, name, schema, attempt }) {
    await attempt(
      (await node.open(definePriorityQueue(name, { schema }))).set("a", input, { priority: 1 }),
    );
    return (await (await node.open(definePriorityQueue(name, anything))).popMin())?.value;
  },
  async "a job"({ node, name, schema, attempt }) {
    await attempt((await node.open(defineQueue(name, { schema }))).add(input, { id: "a" }));
    return (await (await node.open(defineQueue(name, anything))).get("a"))?.value;
  },
  async "the result of a job"({ node, name, schema, attempt }) {
    (await node.open(defineQueue(name, { ...anything, result: schema }))).work(() => input);
    const queue = await node.open(defineQueue(name, anything));
    return attempt(queue.waitFor(await queue.add(1)));
  },
  async "a signal"({ node, name, schema, attempt }) {
    const queue = await node.open(defineQueue(name, anything));
    const job = await queue.add(1);
    await attempt(queue.signal(job.id, defineSignal(name, { schema }), input));
    queue.work(
      async (_, run) => {
        const signal = await run.waitForSignal(defineSignal(name, anything), { timeoutMs: 100 });
        return signal.timedOut ? undefined : signal.value;
      },
      { steps: ["*"] },
    );
    return queue.waitFor(job);
  },
  async "an event"({ node, name, schema, attempt }) {
    const retain = { bytes: 2_000_000 };
    await attempt((await node.open(defineEventLog(name, { schema, retain }))).append(input));
    const log = await node.open(defineEventLog(name, { ...anything, retain }));
    return (await first(log.read({ follow: false })))?.value;
  },
  async "a stream"({ node, name, schema, attempt }) {
    const consumer = node.streams.consume(defineStream(name, anything));
    await attempt(node.streams.produce(defineStream(name, { schema })).send(input));
    return Promise.race([first(consumer), node.sleep(1_000)]);
  },
  async "a topic"({ node, name, schema, attempt }) {
    const values: unknown[] = [];
    await node.topics.subscribe(defineTopic(name, anything), "a", {
      onMessage: ({ value }) => values.push(value),
    });
    await attempt(node.topics.publish(defineTopic(name, { schema }), "a", input));
    await node.sleep(1_000);
    return values[0];
  },
  async presence({ node, name, schema, attempt }) {
    await attempt(node.presence.track(definePresence(name, { schema }), "room", "a", input));
    return (await node.presence.list(definePresence(name, anything), "room"))[0]?.metadata;
  },
  "the input of a call"({ node, name, schema, attempt }) {
    node.functions.serve(defineFunction(name, { input: z.any() }), (value) => value);
    return attempt(node.functions.call(defineFunction(name, { input: schema }), input));
  },
  "the output of a call"({ node, name, schema, attempt }) {
    node.functions.serve(defineFunction(name, { output: schema }), () => input);
    return attempt(node.functions.call(defineFunction(name, { input: z.any() }), 1));
  },
  "an item of a call"({ node, name, schema, attempt }) {
    node.functions.serve(defineFunction(name, { output: itemsOf(schema) }), async function* () {
      yield input;
    });
    const Items = defineFunction(name, { input: z.any(), output: itemsOf(z.any()) });
    return attempt(node.functions.call(Items, 1).then(first));
  },
  "a declared error"({ node, name, schema }) {
    const text = z.unknown().transform((value) => {
      const result = validate(schema, value);
      return result.ok ? result.value : "rejected";
    });
    const Served = defineFunction(name, { errors: { No: z.object({ text }) } });
    node.functions.serve(Served, () => Promise.reject(Served.error("No", { text: input })));
    const Called = defineFunction(name, { input: z.any(), errors: { No: z.any() } });
    return node.functions.call(Called, 1).catch((error) => error.data.text);
  },
  async "the command of a machine"({ node, name, schema, attempt }) {
    const machine = defineMachine(name, {
      initial: () => ({}),
      commands: { echo: schema },
      apply: { echo: (_state, text) => text },
    });
    const group = await node.groups.join(machine, { key: createGroupKey(), founders: 1 });
    return attempt(group.execute("echo", input));
  },
  async "the gateway"({ node, name, schema, attempt }) {
    const { start } = connect(node, { maps: [defineMap(name, { schema })] });
    const response = await start(`PUT /maps/${name}/entries/a`, { json: input });
    if (!response.ok) await attempt(Promise.reject(await response.json()));
    return (await node.open(defineMap(name, anything))).get("a");
  },
  async "the outbox"({ node, name, schema, attempt }) {
    const inserted: string[] = [];
    async function query(_sql: string, parameters: string[]) {
      inserted.push(...parameters);
      return [{ refusal: "" }];
    }
    await attempt(createOutbox(node).add(query, defineQueue(name, { schema }), input));
    return /{"json":"?([^"}]*)/.exec(inserted.map((hex) => Buffer.from(hex, "hex")).join())?.[1];
  },
};

async function first<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of items) return item;
  return undefined;
}

it.each(Object.entries(places))(
  "for %s, the output travels and a conversion is refused",
  async (_, place) => {
    let errors: unknown[] = [];
    const note = (error: unknown): void => void errors.push(error);
    // A handler whose result is refused has no caller to throw to, so its node logs the error.
    const log: Logger = { ...silentLogger, child: () => log, error: (_, facts) => note(facts) };
    await using node = await createTestNode({ log });
    const run = (name: string, schema: Schema): Promise<unknown> => {
      errors = [];
      const attempt = (write: Promise<unknown>) => write.catch(note);
      return node.advanceUntil(place({ node, name, schema: schema as Trial["schema"], attempt }));
    };

    for (const [at, schema] of normalizing.entries()) {
      expect(await run(`normalizing-${at}`, schema)).toBe(output);
      expect(errors).toEqual([]);
    }
    for (const [at, schema] of converting.entries()) {
      expect(await run(`converting-${at}`, schema)).toBeUndefined();
      expect(inspect(errors, { depth: 6 })).toContain("convert the value before you write it");
    }
  },
);
