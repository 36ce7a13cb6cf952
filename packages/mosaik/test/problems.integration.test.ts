import { condition, type LogFacts, type Logger } from "@mosaik/primitives";
import { freePort } from "@mosaik/testing/internal/processes";
import { expect, test } from "vitest";
import { z } from "zod";
import { createNode, defineFunction, defineStream, type Node } from "../src/index.ts";

const loopback = { network: "problems", listen: ["127.0.0.1:0"] };
const addressOf = (node: Node) => node.addresses[0] ?? "";

/** A log that keeps its warnings. */
function warningsOf() {
  const lines: string[] = [];
  const warn = (message: string, _facts?: LogFacts) => void lines.push(message);
  const log: Logger = {
    error: warn,
    warn,
    info: () => {},
    debug: () => {},
    child: () => log,
  };
  return { log, lines };
}

const whenProblem = (node: Node, name: string) =>
  condition(node.status, ({ problems }) => problems.some((problem) => problem.name === name));

/** An address at which no process listens. */
async function closedAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

test.each([
  ["another secret", { secret: "689b6835ca546d1e70ea0771f15afcbe" }, "wrong-secret", "`secret`"],
  ["another network", { network: "another" }, "different-network", "`network`"],
])("a node with %s says so, once, and what to do", async (_, wrong, detail, remedy) => {
  await using seed = await createNode({ ...loopback, secret: "fcd6f9c1175ebb030da17fb3da991be8" });
  const { log, lines } = warningsOf();
  const options = { ...loopback, secret: "fcd6f9c1175ebb030da17fb3da991be8", ...wrong, log };
  await using node = await createNode({ ...options, seeds: [addressOf(seed)] });
  await whenProblem(node, "seed.refused");
  const [problem] = node.status.value.problems;
  expect(problem).toMatchObject({
    facts: { code: "WRONG_NETWORK", detail, address: addressOf(seed) },
  });
  expect(problem?.message).toContain(remedy);
  expect(lines).toEqual([problem?.message]);
  const failing = createNode({ ...options, seeds: [addressOf(seed)], joinTimeoutMs: 3_000 });
  await expect(failing).rejects.toMatchObject({ code: "WRONG_NETWORK", detail });
});

test("a node without an answer of its seed says so, until the seed is there", async () => {
  const address = await closedAddress();
  const { log, lines } = warningsOf();
  const failing = createNode({ ...loopback, log, seeds: [address], joinTimeoutMs: 200 });
  await expect(failing).rejects.toMatchObject({
    code: "UNAVAILABLE",
    detail: "unreachable",
    retryable: true,
  });
  await using node = await createNode({ ...loopback, log, seeds: [address] });
  await whenProblem(node, "seed.unreachable");
  expect(lines).toEqual([expect.stringContaining(`through the seed ${address}`)]);
  await using _ = await createNode({ ...loopback, listen: [address] });
  await condition(node.status, ({ problems }) => problems.length === 0);
}, 30_000);

test("a node that has joined within the time has no problem", async () => {
  await using seed = await createNode({ ...loopback, joinTimeoutMs: 5_000 });
  const options = { ...loopback, seeds: [seed.invite()], joinTimeoutMs: 5_000 };
  await using node = await createNode(options);
  expect(node.discovery.joined.value).toBe(true);
  expect(node.status.value).toEqual({ problems: [] });
});

test("two nodes with one identity are a problem of both", async () => {
  const secretKey = new Uint8Array(32).fill(9);
  await using seed = await createNode(loopback);
  const options = { ...loopback, secretKey, seeds: [seed.invite()], log: warningsOf().log };
  await using first = await createNode(options);
  await using second = await createNode(options);
  await Promise.all([first, second].map((node) => whenProblem(node, "node.duplicate")));
}, 30_000);

test("a producer with another version of a stream is a problem of the consumer while it is there", async () => {
  const { log } = warningsOf();
  await using reader = await createNode({ ...loopback, log });
  reader.streams.consume(defineStream("n", { schema: z.number() }));
  await using writer = await createNode({ ...loopback, log, seeds: [reader.invite()] });
  const producer = writer.streams.produce(defineStream("n", { schema: z.string(), version: 2 }));
  await whenProblem(reader, "stream.incompatible");
  await producer.close();
  await condition(reader.status, ({ problems }) => problems.length === 0);
});

test("a data node whose founders are not all there yet says for how many it waits", async () => {
  const { log, lines } = warningsOf();
  await using node = await createNode({ ...loopback, log, data: "memory", founders: 3 });
  await whenProblem(node, "group.offline");
  expect(lines).toEqual([expect.stringContaining("1 of 3 founders are present; start the other")]);
}, 30_000);

test("misuse is a sentence that says what is allowed", async () => {
  await using node = await createNode(loopback);
  // biome-ignore lint/suspicious/noExplicitAny: programs without type checks
  const [create, any] = [createNode as any, node as any];
  const Double = defineFunction("double", { input: z.number(), output: z.number() });
  const mistakes: readonly (readonly [() => unknown, string])[] = [
    [
      () => create(),
      "the argument of createNode must be an object such as { network }, got undefined",
    ],
    [() => create({}), "network must be a string, got undefined"],
    [
      () => create({ ...loopback, seeds: "a:1" }),
      "seeds must be an array of strings, got a string",
    ],
    [
      () => create({ ...loopback, tags: [5] }),
      "tags must be an array of strings, got an array with a number at index 0",
    ],
    [() => create({ ...loopback, secret: 5 }), "secret must be an array of strings, got a number"],
    [
      () => create({ ...loopback, listen: "a:1" }),
      "listen must be an array of addresses, got a string",
    ],
    [() => create({ ...loopback, dir: 5 }), "dir must be the path of a folder, got a number"],
    [
      () => create({ ...loopback, joinTimeoutMs: 0 }),
      "joinTimeoutMs must be a number above 0, got 0",
    ],
    [
      () => defineStream("x", z.string() as never),
      'the options of defineStream("x") must be an object such as { schema, codec }, got a schema',
    ],
    [
      () => defineStream("x", { schema: {} as never }),
      'schema of the stream "x" must be a schema of zod, valibot or another Standard Schema library, got an object',
    ],
    [
      () => any.streams.produce("x"),
      "the first argument must be a definition made by defineStream(), got a string",
    ],
    [
      () => any.streams.consume(),
      "the first argument must be a definition made by defineStream(), got undefined",
    ],
    [
      () => any.functions.serve(Double),
      'the handler of "double" must be a function, got undefined',
    ],
    [
      () => any.functions.call("x"),
      "the first argument must be a definition made by defineFunction(), got a string",
    ],
    [
      () => any.open("x"),
      "the first argument of open() must be a definition made by defineMap(), defineQueue() or the like, got a string",
    ],
    [() => any.lead("x"), "the second argument of lead must be a function, got undefined"],
    [
      () => any.schedule("x", "* * * * *"),
      "the third argument of schedule must be a function, got undefined",
    ],
  ];
  const messages = mistakes.map(async ([run]) => {
    try {
      return await run();
    } catch (error) {
      return (error as Error).message;
    }
  });
  expect(await Promise.all(messages)).toEqual(mistakes.map(([, message]) => message));
});
