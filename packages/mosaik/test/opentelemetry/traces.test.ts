import { createLogger } from "@mosaik/primitives";
import {
  context,
  createTraceState,
  propagation,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
} from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import {
  AlwaysOffSampler,
  ParentBasedSampler,
  type ReadableSpan,
  type SpanProcessor,
  TracerProvider,
  type TracerProviderOptions,
} from "@opentelemetry/sdk-trace";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";
import {
  dataNode,
  discovery,
  functions,
  groups,
  keyspaceClient,
  streams,
} from "../../src/advanced.ts";
import {
  defineEventLog,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  itemsOf,
} from "../../src/index.ts";
import { openTelemetry } from "../../src/opentelemetry.ts";
import { outline } from "./outline.ts";

beforeAll(() => void context.setGlobalContextManager(new AsyncLocalStorageContextManager()));
afterAll(() => context.disable());

const Quote = defineFunction("quote", {
  input: z.string(),
  output: z.string(),
  errors: { SOLD_OUT: z.object({ sku: z.string() }) },
});
const Count = defineFunction("count", { input: z.number(), output: itemsOf(z.number()) });
const Sum = defineFunction("sum", { input: itemsOf(z.number()), output: z.number() });
const Mails = defineQueue("mails", {
  schema: z.string(),
  retry: { attempts: 3 },
  timeoutMs: 5_000,
});
const Stock = defineMap("stock", { schema: z.number() });
const Orders = defineStream<string>("orders");

const services = () => ({
  discovery: discovery(),
  functions: functions(),
  streams: streams(),
  groups: groups(),
  ...keyspaceClient(),
});

/** Two traced nodes and a data node without telemetry, in virtual time. */
async function rig(network: SimulatedNetwork, options: TracerProviderOptions) {
  const ended: ReadableSpan[] = [];
  const recorder: SpanProcessor = {
    onStart: () => {},
    onEnd: (span) => void ended.push(span),
    forceFlush: async () => {},
    shutdown: async () => {},
  };
  const tracerProvider = new TracerProvider({
    ...options,
    spanProcessors: [recorder, ...(options.spanProcessors ?? [])],
  });
  const { tracer: port } = openTelemetry({ tracerProvider })();
  const logged: Record<string, unknown>[] = [];
  const log = createLogger((_level, _name, _message, facts) => void logged.push({ ...facts }));
  const init = { log, ...(port && { tracer: port }) };
  const untraced = await network.start({ ...services(), dataNode: dataNode({ founders: 1 }) });
  const api = await network.start(services(), init);
  const worker = await network.start(services(), init);
  const tracer = tracerProvider.getTracer("test");
  return {
    network,
    api,
    worker,
    untraced,
    ended,
    logged,
    /** Runs a function in a span of the application. */
    span: <Value>(name: string, run: () => Value | Promise<Value> = () => undefined as Value) =>
      tracer.startActiveSpan(name, async (span) => {
        try {
          return await run();
        } finally {
          span.end();
        }
      }),
    tree: () =>
      outline(
        ended.map((span) => ({
          id: span.spanContext().traceId + span.spanContext().spanId,
          parent:
            span.parentSpanContext &&
            span.parentSpanContext.traceId + span.parentSpanContext.spanId,
          label: [span.name, SpanKind[span.kind], span.attributes["error.type"]]
            .filter((part) => part !== undefined && part !== "INTERNAL")
            .join(" "),
        })),
      ),
    named: (name: string) => ended.filter((span) => span.name === name),
  };
}

function traced(
  test: (scene: Awaited<ReturnType<typeof rig>>) => Promise<void>,
  options: TracerProviderOptions = {},
) {
  return async () => {
    const network = new SimulatedNetwork();
    await network.run(async () => test(await rig(network, options)));
  };
}

const activeTrace = () => trace.getActiveSpan()?.spanContext();

describe("a call", () => {
  it(
    "has a client and a server span, in which its handler runs",
    traced(async ({ api, worker, span, tree, named }) => {
      worker.functions.serve(Quote, (sku) => span("look up", () => sku));
      await span("request", () => api.functions.call(Quote, "A1"));
      expect(tree()).toEqual(["request", "  quote CLIENT", "    quote SERVER", "      look up"]);
      const common = {
        "rpc.system.name": "mosaik",
        "rpc.method": "quote",
        "rpc.status_code": "OK",
      };
      expect(named("quote").map(({ attributes }) => attributes)).toEqual([
        { ...common, "mosaik.peer.id": api.peer },
        { ...common, "mosaik.peer.id": worker.peer },
      ]);
    }),
  );

  it(
    "never gets the trace of another call in its batch, even if its caller has none",
    traced(async ({ network, api, worker, untraced, span }) => {
      for (const server of [worker, api]) {
        const served = server.functions.serve(Quote, async () => {
          await network.sleep(5);
          return activeTrace()?.traceId ?? "none";
        });
        await network.sleep(1_000);
        const request = () =>
          span("request", async () => ({
            own: activeTrace()?.traceId,
            seen: await api.functions.call(Quote, ""),
          }));
        const [requests, strangers] = await Promise.all([
          Promise.all([request(), request(), request()]),
          span("not sent", () => Promise.all([1, 2].map(() => untraced.functions.call(Quote, "")))),
        ]);
        for (const { own, seen } of requests) expect(seen).toBe(own);
        expect(new Set([...requests.map(({ seen }) => seen), ...strangers]).size).toBe(5);
        await served.close();
      }
    }),
  );

  it(
    "keeps its spans open while it streams, and its generators in their own contexts",
    traced(async ({ network, api, worker, span, tree, ended }) => {
      async function* count(name: string, to: number) {
        for (let number = 1; number <= to; number++) {
          await network.sleep(100);
          yield await span(name, () => number);
        }
      }
      worker.functions.serve(Count, (to) => count("produce", to));
      worker.functions.serve(Sum, async (numbers) => {
        let sum = 0;
        for await (const number of numbers) sum += await span("add", () => number);
        return sum;
      });
      await span("download", async () => {
        for await (const _ of await api.functions.call(Count, 2));
      });
      expect(ended.map(({ name }) => name)).toEqual([
        "produce",
        "produce",
        "count",
        "count",
        "download",
      ]);
      await span("upload", () => api.functions.call(Sum, count("read", 1)));
      expect(tree()).toEqual([
        "download",
        "  count CLIENT",
        "    count SERVER",
        "      produce",
        "      produce",
        "upload",
        "  read",
        "  sum CLIENT",
        "    sum SERVER",
        "      add",
      ]);
    }),
  );

  it(
    "that its reader abandons ends both spans without an error",
    traced(async ({ network, api, worker, named }) => {
      worker.functions.serve(Count, async function* () {
        yield 1;
        await network.sleep(60_000);
      });
      for await (const _ of await api.functions.call(Count, 0)) break;
      await network.sleep(100);
      const outcomes = named("count").map(({ attributes, status }) => [
        attributes["rpc.status_code"],
        status.code,
      ]);
      expect(outcomes).toEqual([
        ["CANCELLED", SpanStatusCode.UNSET],
        ["CANCELLED", SpanStatusCode.UNSET],
      ]);
    }),
  );

  it(
    "fails its spans with an error that is not declared, and only then",
    traced(async ({ api, worker, tree, named, logged }) => {
      worker.functions.serve(Quote, (sku) => {
        throw sku === "gone" ? Quote.error("SOLD_OUT", { sku }) : new RangeError("no such article");
      });
      for (const sku of ["gone", "bad"]) await api.functions.call(Quote, sku).catch(() => {});
      await api.functions.call(Count, 1, { timeoutMs: 100 }).catch(() => {});
      expect(tree()).toEqual([
        "quote CLIENT",
        "  quote SERVER",
        "quote CLIENT HANDLER_FAILED",
        "  quote SERVER RangeError",
        "count CLIENT UNAVAILABLE",
      ]);
      const spans = named("quote");
      expect(spans.map(({ attributes }) => attributes["rpc.status_code"])).toEqual([
        "SOLD_OUT",
        "SOLD_OUT",
        "HANDLER_FAILED",
        "HANDLER_FAILED",
      ]);
      expect(spans[2]?.status).toEqual({ code: SpanStatusCode.ERROR, message: "no such article" });
      expect(spans[2]?.events[0]?.attributes?.["exception.stacktrace"]).toContain("traces.test.ts");
      expect(logged).toContainEqual(
        expect.objectContaining({ traceId: spans[2]?.spanContext().traceId }),
      );
    }),
  );

  it(
    "carries tracestate, but no baggage",
    traced(async ({ api, worker }) => {
      worker.functions.serve(
        Quote,
        () => `${activeTrace()?.traceState?.serialize()} ${propagation.getActiveBaggage()}`,
      );
      const parent = {
        traceId: "ab".repeat(16),
        spanId: "cd".repeat(8),
        traceFlags: 1,
        traceState: createTraceState("a=1,b=2"),
      };
      const baggage = propagation.createBaggage({ user: { value: "ann" } });
      const incoming = propagation.setBaggage(trace.setSpanContext(ROOT_CONTEXT, parent), baggage);
      expect(await context.with(incoming, () => api.functions.call(Quote, ""))).toBe(
        "a=1,b=2 undefined",
      );
    }),
  );

  const fail = () => {
    throw new Error("a broken processor");
  };
  for (const hook of ["onStart", "onEnd"]) {
    const processor = {
      onStart() {},
      onEnd() {},
      async forceFlush() {},
      async shutdown() {},
      [hook]: fail,
    };
    it(
      `succeeds although a span processor throws in ${hook}`,
      traced(
        async ({ api, worker }) => {
          worker.functions.serve(Quote, (sku) => sku);
          expect(await api.functions.call(Quote, "A1")).toBe("A1");
        },
        { spanProcessors: [processor] },
      ),
    );
  }
});

describe("an event", () => {
  const Payments = defineEventLog("payments", { schema: z.number() });

  it(
    "continues its trace in every attempt of every group",
    { tags: "slow" },
    traced(async ({ network, api, worker, span, tree, named }) => {
      const payments = await worker.open(Payments);
      payments.work("audit", () => {});
      payments.work("billing", async (_, run) => {
        if (run.attempt === 1) throw new TypeError("no connection");
        await run.acknowledge((tx) => tx.open(Stock).set("stamps", 1));
      });
      const producer = await api.open(Payments);
      await span("request", () => producer.append(5));
      await network.sleep(10_000);
      expect(tree().toSorted()).toEqual([
        "      transaction CLIENT",
        "    process payments CONSUMER",
        "    process payments CONSUMER",
        "    process payments CONSUMER TypeError",
        "  append payments PRODUCER",
        "request",
      ]);
      expect(named("process payments").at(-1)?.attributes).toMatchObject({
        "messaging.consumer.group.name": "billing",
        "messaging.message.id": "0",
        "mosaik.job.attempt": 2,
      });
    }),
  );

  it(
    "continues the trace of the transaction that has appended it",
    traced(async ({ network, api, worker, span, tree }) => {
      (await worker.open(Payments)).work("billing", () => span("charge"));
      await span("request", () => api.transaction((tx) => tx.open(Payments).append(5)));
      await network.sleep(1_000);
      expect(tree()).toEqual([
        "request",
        "  transaction CLIENT",
        "    append payments PRODUCER",
        "      process payments CONSUMER",
        "        charge",
      ]);
    }),
  );
});

describe("a job", () => {
  it(
    "continues its trace in every attempt, through a data node without telemetry",
    traced(async ({ network, api, worker, span, tree, named }) => {
      const mails = await api.open(Mails);
      const job = await span("request", () => mails.add("ann"));
      (await worker.open(Mails)).work(
        async (_, run) => {
          if (run.attempt === 1) throw new TypeError("no connection");
          if (run.attempt === 2) return network.sleep(6_000);
          await run.transaction((tx) => span("count", () => tx.open(Stock).set("stamps", 1)));
        },
        { concurrency: 2 },
      );
      await mails.waitFor(job);
      expect(tree()).toEqual([
        "request",
        "  add mails PRODUCER",
        "    process mails CONSUMER TypeError",
        "    process mails CONSUMER TIMEOUT",
        "    process mails CONSUMER",
        "      transaction CLIENT",
        "        count",
      ]);
      const last = named("process mails")[2];
      expect(last?.attributes).toEqual({
        "messaging.system.name": "mosaik",
        "messaging.operation.type": "process",
        "messaging.operation.name": "process",
        "messaging.destination.name": "mails",
        "messaging.message.id": job.id,
        "mosaik.job.attempt": 3,
      });
      expect(last?.links.map((link) => link.context.spanId)).toEqual([
        named("add mails")[0]?.spanContext().spanId,
      ]);
    }),
  );

  it(
    "has a span for each attempt of a step, and none for a step that is replayed",
    traced(async ({ api, worker, span, tree, named }) => {
      const mails = await api.open(Mails);
      const job = await span("request", () => mails.add("ann"));
      (await worker.open(Mails)).work(
        async (to, run) => {
          await run.step("render", () => span("template"));
          await run.step(`send:${to}`, ({ attempt }) => {
            if (attempt === 1) throw new TypeError("no connection");
          });
        },
        { steps: ["render", "send:*"] },
      );
      await mails.waitFor(job);
      expect(tree()).toEqual([
        "request",
        "  add mails PRODUCER",
        "    process mails CONSUMER",
        "      step render",
        "        template",
        "      step send TypeError",
        "    process mails CONSUMER",
        "      step send",
      ]);
      expect(named("step send")[1]?.attributes).toMatchObject({
        "mosaik.step.name": "send:ann",
        "mosaik.step.attempt": 2,
      });
    }),
  );

  it(
    "has its own trace among jobs that share a write, however it was added",
    traced(async ({ network, api, worker, untraced, span }) => {
      const mails = await api.open(Mails);
      const seen = new Map<string, string | undefined>();
      (await worker.open(Mails)).work((value) => void seen.set(value, activeTrace()?.traceId), {
        concurrency: 8,
      });
      const own = () => activeTrace()?.traceId ?? "";
      await Promise.all([
        span("first", () => mails.add(own())),
        span("second", () => mails.add(own())),
        span("many", () => mails.addMany([{ value: own() }])),
        span("atomic", () => api.transaction((tx) => tx.open(Mails).add(own()))),
        span("not sent", async () => (await untraced.open(Mails)).add("untraced")),
      ]);
      await network.until(() => seen.size === 5);
      expect(new Set(seen.values()).size).toBe(5);
      seen.delete("untraced");
      expect([...seen.values()]).toEqual([...seen.keys()]);
    }),
  );

  it(
    "that adds a job to its own queue begins a new trace, with a link to the old one",
    traced(async ({ network, api, span, tree, named }) => {
      const mails = await api.open(Mails);
      mails.work(async (value, run) => {
        if (value === "first") await mails.add("second");
        if (value === "second") await run.transaction((tx) => tx.open(Mails).add("third"));
      });
      await span("request", () => mails.add("first"));
      await network.until(() => named("process mails").length === 3);
      const traces = named("process mails").map((each) => each.spanContext().traceId);
      expect(new Set(traces).size).toBe(3);
      expect(tree().slice(0, 3)).toEqual([
        "request",
        "  add mails PRODUCER",
        "    process mails CONSUMER",
      ]);
      const links = named("add mails").flatMap((each) => each.links);
      expect(links.map((link) => link.context.traceId)).toEqual(traces.slice(0, 2));
    }),
  );

  it(
    "that is refused fails the span of add()",
    { tags: "slow" },
    traced(async ({ api, tree }) => {
      const mails = await api.open(Mails);
      await mails.drain();
      await expect(mails.add("ann")).rejects.toMatchObject({ code: "REJECTED" });
      expect(tree()).toEqual(["add mails PRODUCER REJECTED"]);
    }),
  );
});

it(
  "no span records a value that a schema has refused",
  traced(async ({ api, worker, ended }) => {
    // Valibot and ArkType quote the value like this by default.
    const quoting = z
      .string()
      .refine((text) => text === "ok", { error: ({ input }) => `got ${input}` });
    const Check = defineFunction("check", { input: z.string(), output: quoting });
    const Cards = defineMap("cards", { schema: quoting });
    const Strict = defineQueue("checks", {
      schema: quoting,
      result: quoting,
      retry: { attempts: 1 },
    });
    const lenient = await api.open(defineQueue("checks", { schema: z.string() }));
    const strict = await worker.open(Strict);
    strict.work(() => "hunter2");
    const store = () => api.transaction((tx) => tx.open(Cards).set("ann", "hunter2"));
    worker.functions.serve(Check, async (step) => {
      if (step === "value") await strict.get((await lenient.add("hunter2")).id);
      if (step === "result") await lenient.waitFor(await lenient.add("ok"));
      if (step === "wrapped") {
        await store().catch((cause) => {
          throw new Error(`not stored: ${cause.message}`, { cause });
        });
      }
      return "hunter2";
    });
    for (const step of ["output", "value", "result", "wrapped"]) {
      await expect(api.functions.call(Check, step)).rejects.toMatchObject({
        code: "HANDLER_FAILED",
      });
    }
    const failed = ended.filter(({ status }) => status.code === SpanStatusCode.ERROR);
    expect(failed).toHaveLength(10);
    const recorded = JSON.stringify(
      failed.map(({ status, events, attributes }) => [status, events, attributes]),
    );
    expect(recorded).not.toContain("hunter2");
    expect(failed[0]?.attributes["error.type"]).toBe("UNREADABLE_VALUE");
    expect(failed[0]?.events[0]?.attributes?.["exception.stacktrace"]).toContain(
      "define-function.ts",
    );
  }),
);

it(
  "a transaction has one span for all its attempts",
  traced(async ({ api, worker, named }) => {
    const stock = await worker.open(Stock);
    await api.transaction(async (tx) => {
      if ((await tx.open(Stock).get("A1")) === undefined) await stock.set("A1", 1);
      await tx.open(Stock).set("A1", 2);
    });
    expect(named("transaction").map(({ attributes }) => attributes)).toEqual([
      {
        "db.system.name": "mosaik",
        "db.operation.name": "transaction",
        "mosaik.transaction.attempts": 2,
      },
    ]);
  }),
);

describe("an item", () => {
  it(
    "continues its trace in every attempt of a consumer group",
    traced(async ({ api, worker, span, tree }) => {
      const producer = api.streams.produce(Orders);
      worker.streams.work(
        Orders,
        "shipping",
        async (order, { attempt }) => {
          await span(`ship ${order}`);
          if (order === "a" && attempt === 1) throw new Error("no courier");
        },
        { concurrency: 2 },
      );
      await Promise.all(["a", "b"].map((order) => span(order, () => producer.send(order))));
      await producer.flush();
      expect(tree()).toEqual([
        "a",
        "  send orders PRODUCER",
        "    process orders CONSUMER Error",
        "      ship a",
        "    process orders CONSUMER",
        "      ship a",
        "b",
        "  send orders PRODUCER",
        "    process orders CONSUMER",
        "      ship b",
      ]);
    }),
  );

  it(
    "continues its trace in a batch if it is the first with a trace, and is linked otherwise",
    traced(async ({ api, worker, span, ended }) => {
      const producer = api.streams.produce(Orders, { requiredGroups: ["shipping"] });
      await producer.send("untraced", { until: "queued" });
      await span("first", () => producer.send("a", { until: "queued" }));
      await span("second", () => producer.sendMany(["b", "c"], { until: "queued" }));
      worker.streams.workBatches(Orders, "shipping", () => {});
      await producer.flush();
      const sends = ended
        .filter(({ kind }) => kind === SpanKind.PRODUCER)
        .map((send) => send.spanContext().spanId);
      const batch = ended.find(({ name }) => name === "process orders");
      expect(sends).toHaveLength(2);
      expect(batch?.parentSpanContext?.spanId).toBe(sends[0]);
      expect(batch?.links.map((link) => link.context.spanId)).toEqual(sends);
      expect(batch?.attributes["messaging.batch.message_count"]).toBe(4);
    }),
  );

  it(
    "continues its trace in process(), and leaves the rest of the loop in its own",
    traced(async ({ api, worker, span, tree }) => {
      const producer = api.streams.produce(Orders);
      const orders = worker.streams.consume(Orders);
      await span("request", () => producer.send("traced"));
      await producer.send("untraced");
      await span("loop", async () => {
        for await (const delivery of orders.deliveries()) {
          if (delivery.kind === "gap") continue;
          await orders.process(delivery, (order) => span(`ship ${order}`));
          await span("afterwards");
          if (delivery.item === "untraced") break;
        }
      });
      expect(tree()).toEqual([
        "request",
        "  send orders PRODUCER",
        "    receive orders CLIENT",
        "    process orders CONSUMER",
        "      ship traced",
        "process orders CONSUMER",
        "  ship untraced",
        "loop",
        "  afterwards",
        "  afterwards",
      ]);
    }),
  );
});

it(
  "a trace that is not sampled keeps its id on every node, and records nothing",
  traced(
    async ({ network, api, worker, span, ended }) => {
      const seen: unknown[] = [];
      const note = () => seen.push([activeTrace()?.traceId, activeTrace()?.traceFlags]);
      const mails = await worker.open(Mails);
      const producer = worker.streams.produce(Orders);
      worker.functions.serve(Quote, async (sku) => (await mails.add(sku)).id);
      mails.work((sku) => worker.transaction(() => producer.send(sku)));
      api.streams.work(Orders, "shipping", note);
      await span("request", () => {
        note();
        return api.functions.call(Quote, "A1");
      });
      await network.until(() => seen.length === 2);
      expect(seen).toEqual([[expect.stringMatching(/^[0-9a-f]{32}$/), 0], seen[0]]);
      expect(ended).toEqual([]);
    },
    { sampler: new ParentBasedSampler({ root: new AlwaysOffSampler() }) },
  ),
);
