import { Console } from "node:console";
import { Writable } from "node:stream";
import { inspect } from "node:util";
import { freePort } from "@mosaik/testing/internal/processes";
import { DialsSection } from "@mosaik/transport/internal";
import { pino } from "pino";
import { expect, onTestFinished, test, vi } from "vitest";
import winston from "winston";
import { z } from "zod";
import {
  createLogger,
  createNode,
  defineFunction,
  defineMap,
  type NodeOptions,
} from "../../src/index.ts";
import { Cluster } from "./cluster.ts";

/** A stream that keeps its lines. */
function sink(): { stream: Writable; lines: string[] } {
  const lines: string[] = [];
  const write = (chunk: unknown, _: unknown, done: () => void): void => {
    lines.push(String(chunk));
    done();
  };
  return { stream: new Writable({ write }), lines };
}

function chargeCard(): never {
  throw new Error("cannot charge", { cause: new RangeError("the card has expired") });
}

/** Runs a node in which a function and then an election throw. */
async function failWith(log: NodeOptions["log"], handler: () => never = chargeCard): Promise<void> {
  const cluster = new Cluster(1);
  const Charge = defineFunction<null, null>("charge", {});
  const story = async (): Promise<void> => {
    const { log: _, ...options } = cluster.options();
    await using node = await createNode({ ...options, data: "memory", ...(log && { log }) });
    node.functions.serve(Charge, handler);
    await node.functions.call(Charge, null).catch(() => {});
    void node.lead("100%s", chargeCard);
    await cluster.world.sleep(100);
  };
  await cluster.world.settle(story());
}

const threw = "the handler threw an error that the function does not declare";
const electionFailed = 'the function of the election "100%s" failed, and will start again';

test("pino gets the message, the fields, and the error with its stack and cause", async () => {
  const { stream, lines } = sink();
  await failWith(pino({ name: "api" }, stream).child({ region: "eu" }));
  const [call, election] = lines.map((line) => JSON.parse(line));
  expect(call).toMatchObject({
    level: 50,
    region: "eu",
    module: "mosaik:functions:charge",
    msg: threw,
  });
  expect(call.err.stack).toMatch(
    /cannot charge.*chargeCard.*caused by: RangeError: the card has expired/s,
  );
  expect(election).toMatchObject({ name: "api", "mosaik.name": "100%s", msg: electionFailed });
});

test("a line that pino cannot write, because its error is frozen, is written again as text", async () => {
  const { stream, lines } = sink();
  await failWith(pino(stream), () => {
    throw Object.freeze(new Error("declined"));
  });
  expect(JSON.parse(lines[0] ?? "")).toMatchObject({
    msg: threw,
    err: expect.stringContaining("declined"),
    logFailure: expect.stringContaining("TypeError"),
  });
});

test.each([
  ["throws", chargeCard],
  ["rejects", async () => chargeCard()],
])("the lines of a logger that always %s go to the console", async (_, write) => {
  using error = vi.spyOn(console, "error").mockImplementation(() => {});
  await failWith(createLogger(write));
  expect(error.mock.calls.map((call) => call[2])).toEqual([threw, electionFailed]);
});

test.each([
  ["throw", chargeCard],
  ["reject", async () => chargeCard()],
])("spans and metrics that always %s fail no call, and are reported once", async (_, fail) => {
  const broken = () => new Proxy({}, { get: (_, name) => (name === "then" ? undefined : fail) });
  const span = () => ({ run: fail, set: fail, fail, end: fail });
  const tracer = { start: fail, resume: span };
  const meter = { counter: broken, gauge: fail, histogram: broken };
  const cluster = new Cluster(1);
  const Count = defineFunction<null, number>("count", {});
  const story = async (): Promise<void> => {
    const telemetry = () => ({ tracer, meter, close: fail }) as never;
    await using server = await cluster.start({ telemetry });
    let runs = 0;
    server.functions.serve(Count, () => ++runs);
    await using client = await cluster.start();
    expect(await client.functions.call(Count, null)).toBe(1);
    expect(await server.functions.call(Count, null)).toBe(2);
  };
  await cluster.world.settle(story());
  const operations = cluster.lines.map(({ facts }) => facts["operation"]);
  expect(operations.filter((name) => name === "span.run")).toHaveLength(1);
  expect(operations).toEqual(expect.arrayContaining(["tracer.start", "counter.add", "close"]));
});

test("winston gets them too", async () => {
  const { stream, lines } = sink();
  const transports = [new winston.transports.Stream({ stream })];
  await failWith(winston.createLogger({ transports }).child({ region: "eu" }));
  const [call, election] = lines.map((line) => JSON.parse(line));
  expect(call).toMatchObject({ level: "error", region: "eu", message: threw });
  expect(call.error).toMatchObject({
    stack: expect.stringContaining("chargeCard"),
    cause: { name: "RangeError", message: "the card has expired" },
  });
  expect(election).toMatchObject({ message: electionFailed, error: { message: "cannot charge" } });
});

test("the console gets the errors in full, and no debug lines", async () => {
  const { stream, lines } = sink();
  await failWith(new Console(stream));
  expect(lines).toHaveLength(2);
  expect(lines[0]).toMatch(
    /^mosaik:functions:charge: the handler.*chargeCard.*the card has expired/s,
  );
  expect(lines[1]).toContain(electionFailed);
});

test("the default log prints the stack and the cause of an error", async () => {
  using warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  await failWith(undefined);
  expect(warn.mock.calls[0]?.[2]).toMatch(
    /\n +at .*chargeCard.*\n {2}caused by "the card has expired"\n/s,
  );
});

/** Like the error of axios, it has the request in its fields and in its JSON. */
class HttpError extends Error {
  readonly code = "ERR_BAD_RESPONSE";
  readonly config = {
    method: "post",
    data: "key=sk_live_123",
    headers: { Authorization: "Bearer sk_live_123" },
  };
  readonly response = { status: 503, config: this.config };

  toJSON(): object {
    return { message: this.message, config: this.config };
  }
}

const loggers: Record<string, (stream: Writable) => NodeOptions["log"]> = {
  pino: (stream) => pino(stream),
  winston: (stream) =>
    winston.createLogger({ transports: [new winston.transports.Stream({ stream })] }),
  "the console": (stream) => new Console(stream),
  "a custom logger": (stream) =>
    createLogger((...line) => stream.write(inspect(line, { depth: null }) + JSON.stringify(line))),
  "the default log": (stream) => {
    const warn = vi.spyOn(console, "warn").mockImplementation(new Console(stream).warn);
    onTestFinished(() => warn.mockRestore());
    return undefined;
  },
};

test.each(Object.entries(loggers))("%s gets no credential from an error", async (_, create) => {
  const { stream, lines } = sink();
  const log = create(stream);
  const failure = new HttpError("status code 503");
  for (const thrown of [
    failure,
    new Error("status code 503", { cause: failure }),
    new AggregateError([failure], "status code 503"),
    { ...failure, message: "status code 503" },
  ]) {
    await failWith(log, () => {
      throw thrown;
    });
    const text = lines.splice(0).join("");
    expect(text).toContain("status code 503");
    expect(text).not.toContain("sk_live_123");
  }
});

test("a serializer of pino finds the class and the shape of an error", async () => {
  const { stream, lines } = sink();
  const err = (error: unknown) =>
    error instanceof HttpError && [error.config.method.toUpperCase(), error.response.status];
  await failWith(pino({ serializers: { err } }, stream), () => {
    throw new HttpError("status code 503");
  });
  expect(JSON.parse(lines[0] ?? "").err).toEqual(["[OMITTED]", 503]);
});

test.each([null, pino, { log() {}, warn() {} }])("%o is refused as a log", async (log) => {
  await expect(createNode({ network: "shop", log } as never)).rejects.toThrow(
    "log must be console, a logger of pino or winston, or createLogger(write)",
  );
});

test("three data nodes with the same seeds log nothing above debug, and none dials itself", async () => {
  const seeds = (await Promise.all([freePort(), freePort(), freePort()])).map(
    (port) => `127.0.0.1:${port}`,
  );
  const lines: unknown[] = [];
  const dialled = new Map<string, unknown[]>(seeds.map((seed) => [seed, []]));
  const nodes = await Promise.all(
    seeds.map((own) => {
      const log = createLogger((level, name, message, facts) => {
        if (level !== "debug") lines.push([level, name, message, facts]);
        dialled.get(own)?.push(facts["target"]);
      });
      return createNode({ network: "quiet", listen: [own], seeds, data: "memory", log });
    }),
  );
  try {
    const Visits = defineMap("visits", { schema: z.number() });
    for (const node of nodes) await (await node.open(Visits)).set(node.peer, 1);
    await vi.waitUntil(() => nodes.every((node) => node.dataNode?.settled), 60_000);
  } finally {
    for (const node of nodes) await node.close();
  }
  expect(lines).toEqual([]);
  for (const [own, targets] of dialled) expect(targets).not.toContain(own);
});

test("a node whose only seed leads to itself under another name has joined, without a failed dial", async () => {
  const port = await freePort();
  await using node = await createNode({
    network: "quiet",
    listen: [`127.0.0.1:${port}`],
    seeds: [`/dns4/localhost/tcp/${port}`, `/ip6/::ffff:7f00:1/tcp/${port}`],
    joinTimeoutMs: 5_000,
    diagnostics: { loopback: true },
  });
  const inspection = await node.diagnostics.inspect(node.peer);
  expect(await inspection.read(DialsSection)).toEqual({});
  expect(node.status.value.problems).toEqual([]);
});

test.each([
  { leadsHere: "its own address", dials: 0 },
  { leadsHere: "a forwarded address", dials: 8 },
])("a lone node stops dialling a seed that is $leadsHere", async ({ dials }) => {
  const cluster = new Cluster(1);
  const factory = cluster.network.transport();
  let count = 0;
  const story = async (): Promise<void> => {
    const node = await cluster.start({
      seeds: [dials === 0 ? "/memory/1" : "/memory/99"],
      transport: async (context) => {
        const transport = await factory(context);
        const dial = transport.dial.bind(transport);
        transport.dial = (_, options) => {
          count++;
          return dial({ addresses: transport.addresses.value }, options);
        };
        return transport;
      },
    });
    await cluster.world.sleep(50_000);
    expect([node.addresses, node.discovery.joined.value]).toEqual([["/memory/1"], true]);
    expect([count, cluster.lines]).toEqual([dials, []]);
  };
  await cluster.world.settle(story());
});
