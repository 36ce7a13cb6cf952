import { createNode, defineFunction, defineStream, type Node, rawCodec } from "mosaik";
import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, type InvokeOptions, invoke } from "./invoke.ts";
import { defineEventLog, defineMap, defineQueue, servingSpace } from "./other-space.ts";

let node: Node;

beforeAll(async () => {
  node = await createNode({
    network: "values",
    data: "memory",
    ...servingSpace,
    listen: ["127.0.0.1:0"],
    authorities,
  });
});
afterAll(() => node.close());

async function mosaik(line: string, options: InvokeOptions = {}): Promise<string> {
  const join = ["--network", "values", "--seed", node.addresses[0] ?? "", ...asAuthority];
  const { exitCode, out, err } = await invoke([...line.split(" "), ...join], options);
  expect(exitCode, err).toBe(0);
  return out;
}

test.each([
  ["plain", { price: 3 }],
  ["typed", { on: new Date(0), sizes: new Map([["a", 7n]]), bytes: Uint8Array.of(1) }],
])(
  "a %s value that one command prints is accepted and printed alike by the others",
  async (name, value) => {
    const schema = z.unknown();
    const json = async (line: string) => JSON.parse(await mosaik(`${line} --json`));
    await (await node.open(defineMap(name, { schema }))).set("a", value);
    const input = await mosaik(`collections get ${name} a`);
    const text = input.trim();
    const nested = name === "plain" ? value : JSON.parse(text);

    const received: unknown[] = [];
    node.functions.serve(defineFunction(name, { input: schema, output: schema }), (given) => {
      received.push(given);
      return given;
    });
    expect(await mosaik(`functions call ${name} ${text}`, { columns: 8 })).toBe(input);
    expect((await json(`functions call ${name} ${text} --all`)).answers[0].output).toEqual(nested);
    expect(received).toEqual([value, value]);

    await node.open(defineQueue(`${name}-jobs`, { schema }));
    await mosaik(`queues add ${name}-jobs - --id a`, { input });
    expect((await json(`queues show ${name}-jobs a`)).job.value).toEqual(nested);
    expect(await mosaik(`queues show ${name}-jobs a -o table`)).toContain(text);

    await node.open(defineEventLog(`${name}-log`, { schema }));
    await mosaik(`event-logs append ${name}-log -`, { input });
    expect((await json(`event-logs read ${name}-log`)).value).toEqual(nested);

    const Items = defineStream(name, { schema });
    await using consumer = node.streams.consume(Items);
    await mosaik(`streams pub ${name} ${text}`);
    expect((await consumer[Symbol.asyncIterator]().next()).value).toEqual(value);
    await using producer = node.streams.produce(defineStream(`${name}-out`, { schema }));
    const printed = json(`streams sub ${name}-out --consume --limit 1`);
    await producer.when.subscribed();
    await producer.send(value);
    expect((await printed).item).toEqual(nested);
  },
);

test("a raw stream is written and printed as it is, without --codec", async () => {
  await using consumer = node.streams.consume(defineStream("in", { codec: rawCodec }));
  await mosaik("streams pub in hello");
  const { value } = await consumer[Symbol.asyncIterator]().next();
  await using producer = node.streams.produce(defineStream("out", { codec: rawCodec }));
  const printed = mosaik("streams sub out --consume --limit 1 -o value");
  await producer.when.subscribed();
  await producer.send(value);
  expect(await printed).toBe("hello");
});

test("an empty argument is sent as a raw item", async () => {
  await using consumer = node.streams.consume(defineStream("empty", { codec: rawCodec }));
  const item = "";
  expect(JSON.parse(await mosaik(`streams pub empty ${item} --codec raw`)).sent).toBe(1);
  expect((await consumer[Symbol.asyncIterator]().next()).value).toHaveLength(0);
});
