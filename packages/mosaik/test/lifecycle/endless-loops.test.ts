import { getEventListeners, once } from "node:events";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";
import {
  dataNode,
  diagnostics,
  discovery,
  functions,
  groups,
  keyspaceClient,
  presence,
  schedules,
  streams,
  topics,
  views,
} from "../../src/advanced.ts";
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
  defineStream,
  defineTopic,
  defineView,
  isMosaikError,
} from "../../src/index.ts";
import { watchNetwork } from "../../src/operations/index.ts";

const schema = z.number();
const Stream = defineStream("stream", { schema });
const Topic = defineTopic("topic", { schema });
const Online = definePresence("online", { schema });
const Prices = defineMap("prices", { schema });
const Log = defineEventLog("log", { schema });
const Jobs = defineQueue("jobs", { schema });
const Run = defineFunction("run", { input: schema, output: z.void() });
const Sum = defineView("sum", { from: Log, initial: () => 0, reduce: (sum, n) => sum + n });
const Counter = defineMachine("counter", {
  initial: () => ({ count: 0 }),
  apply: { add: (state, n: number) => (state.count += n) },
  query: { count: ({ count }) => count },
});

const start = (network: SimulatedNetwork) =>
  network.start({
    discovery: discovery(),
    diagnostics: diagnostics(),
    streams: streams(),
    topics: topics(),
    presence: presence(),
    functions: functions(),
    groups: groups({ storage: "memory" }),
    dataNode: dataNode({ founders: "this-node" }),
    ...keyspaceClient(),
    schedule: schedules(),
    views: views(),
  });
type TestNode = Awaited<ReturnType<typeof start>>;
type Options = { readonly signal: AbortSignal };

interface Scene {
  readonly network: SimulatedNetwork;
  readonly node: TestNode;
  readonly signal: AbortSignal;
  abort(): void;
}

/** Runs a test with a node and a signal, and checks that nothing listens to the signal afterwards. */
function test(title: string, run: (scene: Scene) => Promise<void>): void {
  it(title, () => {
    const network = new SimulatedNetwork();
    return network.run(async () => {
      const stop = new AbortController();
      const { signal } = stop;
      await run({ network, node: await start(network), signal, abort: () => stop.abort() });
      expect(getEventListeners(signal, "abort")).toEqual([]);
    });
  });
}

interface Source {
  open(options: Options): AsyncIterable<unknown> | Promise<AsyncIterable<unknown>>;
  /** Gives an open loop something to read, unless it begins with the current value. */
  feed?(): unknown;
}

const watching = (handle: { watch: Source["open"] }, feed: () => unknown): Source => ({
  open: (options) => handle.watch(options),
  feed,
});
const consuming = (node: TestNode, open: Source["open"]): Source => ({
  open,
  feed: () => node.streams.produce(Stream).send(1),
});

const sources: Record<
  string,
  (node: TestNode, network: SimulatedNetwork) => Source | Promise<Source>
> = {
  "a consumer": (node) => consuming(node, (options) => node.streams.consume(Stream, options)),
  deliveries: (node) =>
    consuming(node, (options) => node.streams.consume(Stream, options).deliveries()),
  batches: (node) => consuming(node, (options) => node.streams.consume(Stream, options).batches()),
  "a topic": (node) => ({
    open: (options) => node.topics.subscribe(Topic, "a", options),
    feed: () => node.topics.publish(Topic, "a", 1),
  }),
  presence: (node) => ({
    open: (options) => node.presence.watch(Online, "a", options),
    feed: () => node.presence.track(Online, "a", "ann", 1),
  }),
  "the status": (node) => ({ open: (options) => node.status.changes(options) }),
  "the connections": (node) => ({ open: (options) => node.connections.changes(options) }),
  "the revocations": (node) => ({ open: (options) => node.revocations.changes(options) }),
  joined: (node) => ({ open: (options) => node.discovery.joined.changes(options) }),
  "the catalog": (node) => ({ open: (options) => node.discovery.catalog.changes(options) }),
  "the events of discovery": (node, network) => ({
    open: (options) => node.discovery.events(options),
    feed: () => network.start({ discovery: discovery() }),
  }),
  "a map": async (node) => {
    const map = await node.open(Prices);
    return watching(map, () => map.set("a", 1));
  },
  "a set": async (node) => {
    const set = await node.open(defineSet("set", { schema }));
    return watching(set, () => set.add(1));
  },
  "a list": async (node) => {
    const list = await node.open(defineList("list", { schema }));
    return watching(list, () => list.push(1));
  },
  "a cell": async (node) => {
    const cell = await node.open(defineCell("cell", { schema }));
    return watching(cell, () => cell.set(1));
  },
  "a write-once cell": async (node) => {
    const once = await node.open(defineOnce("once", { schema }));
    return watching(once, () => once.setIfAbsent(1));
  },
  "a priority queue": async (node) => {
    const queue = await node.open(definePriorityQueue("ranks", { schema }));
    return watching(queue, () => queue.set("a", 1, { priority: 1 }));
  },
  "a replica": async (node) => {
    const map = await node.open(Prices);
    const replica = await map.replica();
    return { open: (options) => replica.changes(options), feed: () => map.set("a", 1) };
  },
  "a log": async (node) => {
    const log = await node.open(Log);
    return {
      open: (options) => log.read({ start: "latest", ...options }),
      feed: () => log.append(1),
    };
  },
  "a view": async (node) => {
    const log = await node.open(Log);
    return watching(node.views.fold(Sum), () => log.append(1));
  },
  "a queue": async (node) => {
    const jobs = await node.open(Jobs);
    return watching(jobs, () => jobs.add(1));
  },
  "a job": async (node) => {
    const jobs = await node.open(Jobs);
    return { open: (options) => jobs.follow("later", options) };
  },
  "the events of a worker": async (node) => {
    const jobs = await node.open(Jobs);
    const worker = jobs.work(() => {});
    return { open: (options) => worker.events(options), feed: () => jobs.add(1) };
  },
  "the status of a group": async (node) => {
    const group = await node.groups.join(Counter, { key: createGroupKey(), founders: 1 });
    return { open: (options) => group.status.changes(options) };
  },
  "a query of a group": async (node) => {
    const group = await node.groups.join(Counter, { key: createGroupKey(), founders: 1 });
    await group.execute("add", 1);
    return { open: (options) => group.watch("count", undefined, options) };
  },
};

const done = { done: true, value: undefined };

/** Reads to the end, and returns the number of items. */
async function drain(items: AsyncIterator<unknown>): Promise<number> {
  let count = 0;
  while (!(await items.next()).done) count++;
  return count;
}

function atOnce<Value>({ network }: Scene, promise: Promise<Value>): Promise<Value> {
  const late = network.sleep(1).then(() => Promise.reject(new Error("it has not ended")));
  return Promise.race([promise, late]);
}

describe.each(Object.entries(sources))("a loop over %s", (_name, prepare) => {
  async function iterate(source: Source, { signal }: Scene): Promise<AsyncIterator<unknown>> {
    return (await source.open({ signal }))[Symbol.asyncIterator]();
  }

  async function withUnreadItems(scene: Scene): Promise<AsyncIterator<unknown>> {
    const source = await prepare(scene.node, scene.network);
    const items = await iterate(source, scene);
    await scene.network.sleep(100);
    await source.feed?.();
    await scene.network.sleep(2_000);
    return items;
  }

  test("is empty if its signal aborts before or while it opens", async (scene) => {
    const source = await prepare(scene.node, scene.network);
    const opening = iterate(source, scene).then(drain);
    scene.abort();
    expect(await atOnce(scene, opening)).toBe(0);
    expect(await atOnce(scene, iterate(source, scene).then(drain))).toBe(0);
  });

  test("ends if its node closes while it opens", async (scene) => {
    const source = await prepare(scene.node, scene.network);
    await Promise.all([iterate(source, scene).then(drain), scene.node.close()]);
  });

  for (const how of ["an abort", "return()"]) {
    test(`yields no unread items after ${how}`, async (scene) => {
      const items = await withUnreadItems(scene);
      if (how === "an abort") scene.abort();
      else await items.return?.();
      expect(await atOnce(scene, items.next())).toEqual(done);
    });
  }

  for (const how of ["an abort", "return()", "node.close()"]) {
    test(`stops waiting after ${how}`, async (scene) => {
      const items = await withUnreadItems(scene);
      const reading = drain(items);
      expect(await Promise.race([reading, scene.network.sleep(100)])).toBeUndefined();
      if (how === "an abort") scene.abort();
      else if (how === "return()") await atOnce(scene, Promise.resolve(items.return?.()));
      else await scene.node.close();
      expect(await atOnce(scene, reading)).toBeGreaterThan(0);
      expect(await items.next()).toEqual(done);
    });
  }

  test("goes on waiting when its node terminates, until its signal aborts", async (scene) => {
    const reading = drain(await withUnreadItems(scene));
    await scene.node["~termination"].advance("leave", 25_000);
    expect(await Promise.race([reading, scene.network.sleep(1_000)])).toBeUndefined();
    scene.abort();
    expect(await atOnce(scene, reading)).toBeGreaterThan(0);
  });
});

test("a finite read and receive() reject when their signal aborts", async ({
  node,
  signal,
  abort,
}) => {
  const log = await node.open(Log);
  const reads = Promise.allSettled([
    log.read({ follow: false, signal }).next(),
    node.presence.list(Online, "a", { signal }),
    node.streams.consume(Stream).receive({ signal }),
  ]);
  abort();
  expect(await reads).toEqual(Array(3).fill({ status: "rejected", reason: signal.reason }));
});

test("loops that were left do not use up a producer's consumers", async ({ network, node }) => {
  const other = await network.start({ discovery: discovery(), streams: streams() });
  other.streams.produce(Stream, { initialState: () => [1] });
  let answers = 0;
  for (let request = 0; request < 40; request++) {
    for await (const item of node.streams.consume(Stream, {
      start: "initial-state",
      merge: true,
    })) {
      answers += item;
      break;
    }
  }
  expect(answers).toBe(40);
});

type Handler = (value: number, run: Options) => Promise<void>;
type Started = [resource: { close(): Promise<void> }, submit: (value: number) => Promise<unknown>];

const workers: Record<
  string,
  (node: TestNode, handler: Handler, options: Options) => Promise<Started>
> = {
  "serve()": async (node, handler, options) => [
    node.functions.serve(Run, handler, options),
    (value) => node.functions.call(Run, value),
  ],
  "work() of a stream": async (node, handler, options) => {
    const producer = node.streams.produce(Stream);
    const worker = node.streams.work(Stream, "all", handler, options);
    return [worker, (value) => producer.send(value)];
  },
  "workBatches()": async (node, handler, options) => {
    const Batched = defineStream<number>("batched");
    const producer = node.streams.produce(Batched);
    const worker = node.streams.workBatches(
      Batched,
      "all",
      (values, run) => Promise.all(values.map((value) => handler(value, run))),
      options,
    );
    return [worker, (value) => producer.send(value)];
  },
  "work() of a queue": async (node, handler, options) => {
    const jobs = await node.open(Jobs);
    return [jobs.work(handler, options), (value) => jobs.add(value)];
  },
  "work() of a log": async (node, handler, options) => {
    const log = await node.open(Log);
    return [log.work("all", handler, options), (value) => log.append(value)];
  },
};

describe.each(Object.entries(workers))("the signal of %s", (_name, begin) => {
  /** Submits two values, of which the first aborts the signal. Returns those whose handlers have finished undisturbed. */
  async function handled({ network, node, signal, abort }: Scene): Promise<number[]> {
    const finished: number[] = [];
    const handler: Handler = async (value, run) => {
      abort();
      await network.sleep(500);
      if (!run.signal.aborted) finished.push(value);
    };
    const [, submit] = await begin(node, handler, { signal });
    for (const value of [1, 2]) {
      submit(value).catch(() => {}); // nobody may be left to take it
      await network.sleep(3_000);
    }
    return finished;
  }

  test("lets the running handler finish, and starts no other", async (scene) => {
    expect(await handled(scene)).toEqual([1]);
  });

  test("starts no handler if it has already aborted", async (scene) => {
    scene.abort();
    expect(await handled(scene)).toEqual([]);
  });

  test("is released by close()", async ({ node, signal }) => {
    const [resource] = await begin(node, async () => {}, { signal });
    await resource.close();
  });
});

interface Running {
  /** Absent if only a signal or the node can end it. */
  readonly handle?: { close(): unknown };
  isRunning(): boolean | Promise<boolean>;
}

/** A handle that runs until a use of it throws `CLOSED`. */
const untilClosed = <Handle extends { close(): unknown }>(
  handle: Handle,
  use: (handle: Handle) => unknown,
): Running => ({
  handle,
  async isRunning() {
    try {
      await use(handle);
      return true;
    } catch (error) {
      if (isMosaikError(error, "CLOSED")) return false;
      throw error;
    }
  },
});

/** A call that runs until its promise settles. */
function untilSettled(call: Promise<unknown>): Running {
  let isRunning = true;
  void Promise.allSettled([call]).then(() => (isRunning = false));
  return { isRunning: () => isRunning };
}

const leading = ({ signal }: Options) => once(signal, "abort");
const LiveSum = defineView("live-sum", {
  from: Stream,
  acceptPartial: true,
  initial: () => 0,
  reduce: (sum, n) => sum + n,
});

const starters: Record<string, (scene: Scene) => Running | Promise<Running>> = {
  "join()": async ({ node, signal }) =>
    untilClosed(await node.groups.join(Counter, { key: createGroupKey(), signal }), (group) =>
      group.execute("add", 1),
    ),
  "group.lead()": async ({ node, signal }) => {
    const group = await node.groups.join(Counter, { key: createGroupKey() });
    return untilSettled(group.lead(leading, { signal }));
  },
  "node.lead()": ({ node, signal }) => untilSettled(node.lead("leader", leading, { signal })),
  "schedule()": ({ node, signal }) =>
    untilSettled(node.schedule("report", "* * * * *", () => {}, { signal })),
  "fold() of a log": ({ node, signal }) =>
    untilClosed(node.views.fold(Sum, { signal }), (view) => view.when.ready()),
  "fold() of a stream": ({ node, signal }) => {
    node.streams.produce(Stream);
    return untilClosed(node.views.fold(LiveSum, { producers: "one", signal }), (view) =>
      view.when.ready(),
    );
  },
  "replica()": async ({ node, signal }) => {
    const loading = (await node.open(Prices)).replica({ signal });
    if (!signal.aborted) return untilClosed(await loading, (replica) => replica.size);
    await expect(loading).rejects.toBe(signal.reason);
    return untilSettled(loading);
  },
  "record()": async ({ node, signal }) => {
    const producer = node.streams.produce(Stream);
    const handle = node.streams.record(Stream, await node.open(Log), {
      unknownFields: "drop",
      signal,
    });
    return { handle, isRunning: () => producer.consumers.length > 0 };
  },
  "watchNetwork()": ({ node, signal }) =>
    untilClosed(watchNetwork(node, { signal }), (watch) => watch.assess()),
};

describe.each(Object.entries(starters))("the signal of %s", (_name, begin) => {
  async function keepsRunning({ network }: Scene, running: Running): Promise<boolean> {
    await network.sleep(3_000);
    return running.isRunning();
  }

  test("ends what the call has started", async (scene) => {
    const running = await begin(scene);
    expect(await keepsRunning(scene, running)).toBe(true);
    scene.abort();
    expect(await keepsRunning(scene, running)).toBe(false);
  });

  test("leaves nothing running if it has already aborted", async (scene) => {
    scene.abort();
    expect(await keepsRunning(scene, await begin(scene))).toBe(false);
  });

  test("is released by close()", async (scene) => {
    const { handle = scene.node } = await begin(scene);
    await handle.close();
  });

  test("is released by node.close()", async (scene) => {
    await begin(scene);
    await scene.node.close();
  });
});

test("a member stops when the signals of all its handles have aborted", async (scene) => {
  const { network, node, signal } = scene;
  const key = createGroupKey();
  const later = new AbortController();
  await node.groups.join(Counter, { key, signal });
  const second = await node.groups.join(Counter, { key, signal: later.signal });
  scene.abort();
  expect(await second.execute("add", 1)).toBe(1);
  later.abort();
  await network.until(() => !node.groups.joined.includes(second.id), 10_000);
});

test("an aborted producer still sends what is queued, and frees its name", async ({
  node,
  signal,
  abort,
}) => {
  const consumer = node.streams.consume(Stream);
  const producer = node.streams.produce(Stream, { signal });
  await producer.when.subscribed();
  expect(producer.trySend(1)).toBe("sent");
  abort();
  expect(producer.trySend(2)).toBe("closed");
  expect(await consumer.receive({ timeoutMs: 60_000 })).toBe(1);
  expect(node.streams.produce(Stream, { signal }).trySend(3)).toBe("closed");
});

test("an entry leaves, whenever its signal aborts", async ({ node, signal, abort }) => {
  await node.presence.track(Online, "a", "tracked", 1, { signal });
  const opening = node.presence.track(Online, "a", "opening", 1, { signal });
  abort();
  await opening;
  await node.presence.track(Online, "a", "late", 1, { signal });
  expect(await node.presence.list(Online, "a")).toEqual([]);
});

test("a closing node releases all signals", async ({ node, signal }) => {
  node.streams.produce(defineStream("other", { schema }), { signal });
  await node.presence.track(Online, "a", "ann", 1, { signal });
  for (const begin of Object.values(workers)) await begin(node, async () => {}, { signal });
  await node.close();
});

test("a controller in place of its signal starts nothing", async ({ node }) => {
  const signal = new AbortController();
  // @ts-expect-error it is not a signal
  expect(() => node.streams.produce(Stream, { signal })).toThrow("must be an AbortSignal");
  expect(() => node.streams.produce(Stream)).not.toThrow();
});
