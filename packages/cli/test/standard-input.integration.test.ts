import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createNode,
  defineEventLog,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  defineTopic,
  itemsOf,
  type Node,
  parseGroupKey,
  rawCodec,
} from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import { afterAll, beforeAll, describe, expect, inject, test, vi } from "vitest";
import { z } from "zod";
import { Interrupted } from "../src/errors.ts";
import { authorities, authorityKey } from "./authority.ts";
import { Counter } from "./counter.ts";
import { asAuthority, emptyFolder, type Invoked, type InvokeOptions, invoke } from "./invoke.ts";
import { type TextVariant, variantsOf } from "./text-variants.ts";

const secret = "7be0c5d1a94f4e2b8c36d07f5a1e9b43c2f8a6d4e0b7193c5d8f2a6e4b0c9d71";
const readKey = "5d0c1b7e9a3f48628c4e7b1a0f9d3e52";
const schema = z.unknown();
const [authority = ""] = authorities;
const issue = "tickets issue -n input --any --class join";

let node: Node;
/** What the node's consumers and subscribers have got. */
const arrived: unknown[] = [];
let lastId = 0;

beforeAll(async () => {
  const listen = ["127.0.0.1:0"];
  node = await createNode({
    network: "input",
    secret,
    diagnostics: { readKey, loopback: false },
    data: "memory",
    founders: 1,
    listen,
    authorities,
  });
  await node.open(defineQueue("jobs", { schema }));
  await node.open(defineEventLog("events", { schema }));
  const key = parseGroupKey("mosaik-key:3f9a1c7e5b2d48068a4c6e1f0b7d9352");
  await (
    await node.groups.join(Counter, { key, storage: memoryStorage(), founders: 1 })
  ).when.settled();
  node.functions.serve(defineFunction("echo", { input: schema, output: schema }), (input) => input);
  const Gather = defineFunction("gather", { input: itemsOf(schema), output: schema });
  node.functions.serve(Gather, async (items) => {
    const all: unknown[] = [];
    for await (const item of items) all.push(item);
    return all;
  });
  void collect(node.streams.consume(defineStream("items", { schema })), (item) => item);
  void collect(node.streams.consume(defineStream("bytes", { codec: rawCodec })), hexOf);
  void collect(await node.topics.subscribe(defineTopic("chat"), "a"), ({ value }) => value);
  const Frames = defineTopic("frames", { codec: rawCodec });
  void collect(await node.topics.subscribe(Frames, "a"), ({ value }) => hexOf(value));
});
afterAll(() => node.close());

async function collect<Item>(
  items: AsyncIterable<Item>,
  of: (item: Item) => unknown,
): Promise<void> {
  for await (const item of items) arrived.push(of(item));
}

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Takes what has arrived, once it is that much. */
async function take(count: number): Promise<unknown[]> {
  await vi.waitUntil(() => arrived.length >= count, 30_000);
  return arrived.splice(0);
}

/** Runs a command that joins the network. The secret and the read key are in variables, unless the line has them. */
function mosaik(line: string, input: InvokeOptions["input"] = "", more: InvokeOptions = {}) {
  const env = {
    MOSAIK_NETWORK: "input",
    MOSAIK_SEED: node.addresses[0] ?? "",
    MOSAIK_AUTHORITY_KEY: asAuthority[1],
    ...(!line.includes("--secret-file") && { MOSAIK_SECRET: secret }),
    ...(!line.includes("--read-key-file") && { MOSAIK_READ_KEY: readKey }),
  };
  return invoke(line.split(" "), { env, input, ...more });
}

async function json(line: string) {
  const { out, err, exitCode } = await mosaik(`${line} --json`);
  expect(exitCode, err).toBe(0);
  return JSON.parse(out);
}

async function freshMap() {
  const name = `map-${++lastId}`;
  return { name, map: await node.open(defineMap(name, { schema })) };
}

/** It has a letter beyond ASCII, and a separator at which `readline` would end the line. */
const word = "Müller\u2028& Söhne";
const value = `${JSON.stringify(word)}\n`;

/** A command with its input, and the check that it has understood it. */
interface Sample {
  readonly line: string;
  readonly text: string;
  readonly options?: InvokeOptions;
  readonly check: (result: Invoked) => unknown;
}

async function newTicket(): Promise<string> {
  return (await invoke([...issue.split(" "), "--issuer-key", asAuthority[1]])).out;
}

const samples: Readonly<Record<string, () => Sample | Promise<Sample>>> = {
  "collections import": async () => {
    const { name, map } = await freshMap();
    return {
      line: `collections import ${name}`,
      text: `{"key":"a","value":1}\n${JSON.stringify({ key: word, value: word })}\n`,
      check: async () => expect([await map.get("a"), await map.get(word)]).toEqual([1, word]),
    };
  },
  "collections set": async () => {
    const { name, map } = await freshMap();
    const check = async () => expect(await map.get("a")).toBe(word);
    return { line: `collections set ${name} a -`, text: value, check };
  },
  "streams pub": () => ({
    line: "streams pub items",
    text: `1\n${value}`,
    check: async () => expect(await take(2)).toEqual([1, word]),
  }),
  "topics pub": () => ({
    line: "topics pub chat a -",
    text: value,
    check: async () => expect(await take(1)).toEqual([word]),
  }),
  "functions call": () => ({
    line: "functions call echo -",
    text: value,
    check: ({ out }) => expect(JSON.parse(out)).toBe(word),
  }),
  "functions call with a streamed input": () => ({
    line: "functions call gather -",
    text: `1\n${value}`,
    check: ({ out }) => expect(JSON.parse(out)).toEqual([1, word]),
  }),
  "queues add": () => {
    const id = `job-${++lastId}`;
    const check = async () => expect((await json(`queues show jobs ${id}`)).job.value).toBe(word);
    return { line: `queues add jobs - --id ${id}`, text: value, check };
  },
  "queues signal": async () => {
    const id = `job-${++lastId}`;
    await json(`queues add jobs 1 --id ${id}`);
    const check = async () =>
      expect(JSON.stringify(await json(`queues show jobs ${id}`))).toContain(word);
    return { line: `queues signal jobs ${id} go - --yes`, text: value, check };
  },
  "event-logs append": () => ({
    line: "event-logs append events -",
    text: `[${++lastId},\n${value}]\n`,
    check: async () =>
      expect((await json("event-logs read events --last 1")).value).toEqual([lastId, word]),
  }),
  "groups query": () => ({
    line: "groups query counter dayAfter -",
    text: '{"json":"2030-01-01T00:00:00.000Z",\n"meta":{"values":["Date"],"v":1}}\n',
    check: ({ out }) => expect(out).toContain("2030-01-02"),
  }),
  "id peer": () => ({
    line: "id peer -",
    text: `${authorityKey}\n`,
    check: ({ out }) => expect(out).toBe(`${authority}\n`),
  }),
  "tickets issue": () => ({
    line: `${issue} --issuer-key -`,
    text: `${authorityKey}\n`,
    check: async ({ out }) =>
      expect((await json(`tickets inspect ${out.trim()}`)).claims.iss).toBe(authority),
  }),
  "tickets inspect": async () => ({
    line: "tickets inspect -",
    text: await newTicket(),
    check: ({ out }) => expect(JSON.parse(out).claims.iss).toBe(authority),
  }),
  "tickets verify": async () => ({
    line: `tickets verify - --key ${authority}`,
    text: await newTicket(),
    check: ({ out }) => expect(JSON.parse(out).valid).toBe(true),
  }),
  "tickets revoke": async () => {
    const text = await newTicket();
    const check = ({ out }: Invoked) => expect(JSON.parse(out).ticket).toBe(text.trim());
    return { line: "tickets revoke -", text, check };
  },
  "--secret-file": () => ({
    line: "queues ls --secret-file -",
    text: `${secret}\n`,
    check: ({ out }) => expect(out).toContain('"jobs"'),
  }),
  "--read-key-file": () => ({
    line: "streams ls --read-key-file -",
    text: `${readKey}\n`,
    check: ({ out }) => expect(out).toContain('"items"'),
  }),
  "gateway --token-file": () => {
    const shop = new URL("../../adapters/test/gateway/shop.ts", import.meta.url);
    writeFileSync(join(emptyFolder, "served.mjs"), `export * from "${shop}";`);
    return {
      line: "gateway served.mjs --http 127.0.0.1:0 --token-file -",
      text: `${readKey}\n${secret}\n`,
      options: { until: /openapi\.json/, by: "SIGTERM" },
      check: ({ out }) => expect(out).toContain("openapi.json"),
    };
  },
};

/** The variants of a text. The first combines three of the others, and the second is refused. */
function formsOf(text: string): readonly TextVariant[] {
  const spaced = `\r\n${text.replaceAll("\n", "\r\n\r\n")}`;
  const bytes = Buffer.from(`\uFEFF${spaced}`);
  return [
    { name: "a byte order mark, CRLF and empty lines", bytes, isUtf8: true },
    ...variantsOf(text).toSorted((a, b) => Number(a.isUtf8) - Number(b.isUtf8)),
  ];
}

/** Commands read either lines or a whole text. One of each kind gets all forms on every change. */
const withAllForms = ["collections import", "collections set"];

describe.each(Object.entries(samples))("%s", (command, prepare) => {
  const all = formsOf("").map(({ name }, at) => [name, at] as const);
  const forms = withAllForms.includes(command) ? all : all.slice(0, inject("casesMax"));
  test.each(forms)("with %s", async (_, at) => {
    const { line, text, options, check } = await prepare();
    const variant = formsOf(text)[at];
    const result = await mosaik(line, variant?.bytes, options);
    expect(result.exitCode, result.err).toBe(variant?.isUtf8 ? 0 : 2);
    if (variant?.isUtf8) await check(result);
    else expect(result.err).toContain("is not UTF-8");
  });
});

test.each(variantsOf("Mü\n"))("a raw message keeps its bytes with $name", async ({ bytes }) => {
  expect((await mosaik("topics pub frames a - --codec raw", bytes)).exitCode).toBe(0);
  expect(await take(1)).toEqual([hexOf(bytes)]);
});

test("raw lines keep their bytes, and a carriage return is pointed out", async () => {
  const lines = ["efbbbf61", "4dfc", "61e280a8620d63", "610d", "fffe6100"];
  const { err } = await mosaik("streams pub bytes", Buffer.from(lines.join("0a"), "hex"));
  expect(await take(5)).toEqual(lines);
  expect(err).toContain("line 4 ends with a carriage return");
});

describe("a refused line has its number, its reason and the count of what was done", () => {
  const deep = "[".repeat(70) + "]".repeat(70);

  test.each([
    ['{"key":"a","value":1,}', "not JSON: "],
    ['{"key":"a"}', "needs a value"],
    ['{"key":"a","value":1,"ttlMs":5}', 'the field "ttlMs" is unknown'],
    ['{"key":null,"value":1}', "the key is not a string"],
    ['{"key":[{}],"value":1}', "the key is not a string"],
    ['{"key":"a","keyText":"7n","value":1}', "not both"],
    ['{"change":"delete","key":"a"}', 'only the change "set"'],
    ['{"key":1234567890123456789,"value":1}', "1234567890123456789"],
    [`{"key":"a","value":${deep}}`, "(deep|nested)"],
    ['{"key":"M\xfcller","value":1}', "not UTF-8"],
  ])("import of %s", async (bad, reason) => {
    const { name, map } = await freshMap();
    const good = Array.from({ length: 300 }, (_, at) => `{"key":"k${at}","value":1}\n`);
    const input = Buffer.from(`\n${good.join("")}${bad}\n`, "latin1");
    const { err } = await mosaik(`collections import ${name} --quiet`, input);
    expect(err).toMatch(new RegExp(`line 302: .*${reason}.*256 entries written, up to line 257`));
    expect(await map.size()).toBe(256);
  });

  test("import of a line that only its write refuses", async () => {
    const { name, map } = await freshMap();
    const input = ["a", "x".repeat(2_000), "b"].map((key) => JSON.stringify({ key, value: 1 }));
    const { err } = await mosaik(`collections import ${name}`, input.join("\n"));
    expect(err).toMatch(/TOO_LARGE\]: line 2: .*2 entries written; lines 1 to 3 may be written in/);
    expect(await map.size()).toBe(2);
  });

  test("import of many lines says which may be written after a refusal, and stops", async () => {
    const { name, map } = await freshMap();
    const keys = Array.from({ length: 20_000 }, (_, at) =>
      at === 3_000 ? "x".repeat(2_000) : `k${at}`,
    );
    const input = keys.map((key) => JSON.stringify({ key, value: 1 })).join("\n");
    const { err } = await mosaik(`collections import ${name}`, input);
    expect(err).toContain("entries written; lines 2817 to ");
    const [, written, last] =
      /line 3001: .*\b(\d+) entries written; lines 2817 to (\d+) may/.exec(err) ?? [];
    expect([await map.size(), Number(last) - 1]).toEqual([Number(written), Number(written)]);
    expect(Number(last)).toBeLessThan(10_000);
  });

  describe.each(["streams pub items", "functions call gather -"])("%s", (line) => {
    test.each([
      ["a syntax error", "{1}", "is not JSON: "],
      ["too many levels", deep, "(deep|nested)"],
      ["a rounded number", "1234567890123456789", "is refused: "],
      ["too large an item", `"${"x".repeat(5e6)}"`, "bytes"],
    ])("with %s", async (_, bad, reason) => {
      const { err } = await mosaik(line, `1\n\n2\n${bad}\n3\n`);
      expect(err).toMatch(new RegExp(`line 4: .*${reason}.*2 items sent before it`));
      if (line.startsWith("streams")) expect(await take(2)).toEqual([1, 2]);
    });
  });
});

test.each(["streams pub items", "topics pub frames a - --codec raw", "queues add jobs -"])(
  "`%s` refuses an input without an end",
  async (line) => {
    async function* endless(): AsyncGenerator<Uint8Array> {
      for (const chunk = Buffer.alloc(2 ** 20, "x"); ; ) yield chunk;
    }
    expect((await mosaik(line, endless())).err).toMatch(/TOO_LARGE.*has more than 32 MiB/);
  },
);

test("`streams pub` starts at once with a count that no list could hold", async () => {
  const stop = new AbortController();
  const line = "streams pub items 7 --interval 1h --count 10000000000";
  const running = mosaik(line, "", { signal: stop.signal });
  expect(await take(1)).toEqual([7]);
  stop.abort(new Interrupted("SIGINT", 130));
  expect((await running).exitCode).toBe(130);
});

test("`collections watch` outlasts large values, whose keys lead its command to them", async () => {
  const { name, map } = await freshMap();
  const large = "x".repeat(400_000);
  for (const key of ["a", "b", "c"]) await map.set(key, large);
  await map.set("d", 1);
  const [script, file] = [join(emptyFolder, "note.sh"), join(emptyFolder, "noted")];
  writeFileSync(script, `echo "$MOSAIK_KEY $MOSAIK_VALUE" >> noted`);
  const stop = new AbortController();
  const watching = mosaik(`collections watch ${name} -- /bin/sh ${script}`, "", {
    signal: stop.signal,
  });
  const noted = () => (existsSync(file) ? readFileSync(file, "utf8") : "");
  await Promise.race([watching, vi.waitUntil(() => noted().includes('"d"'), 30_000)]);
  stop.abort(new Interrupted("SIGINT", 130));
  const { exitCode, err } = await watching;
  expect(exitCode, err).toBe(130);
  expect((await json(`collections get ${name} "a"`)).value).toBe(large);
  if (process.platform !== "linux") return; // other systems allow larger variables
  expect(noted()).toBe('"a" \n"b" \n"c" \n"d" 1\n');
  expect(err).toContain(`mosaik collections get ${name} '"a"'`);
});
