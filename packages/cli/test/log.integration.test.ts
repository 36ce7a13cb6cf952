import {
  createNode,
  defineStream,
  defineView,
  type EventLog,
  type JobWorker,
  type Node,
  PermanentError,
} from "mosaik";
import { composeNode, discovery, libp2pTransport } from "mosaik/advanced";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, type InvokeOptions, invoke } from "./invoke.ts";
import { defineEventLog, servingSpace } from "./other-space.ts";
import { golden as goldenAt } from "./transcript.ts";

const Orders = defineEventLog("orders", { schema: z.string(), retain: { bytes: 1_000_000 } });
const acting = [...asAuthority, "--yes"];

let node: Node;
let worker: JobWorker;

/** Compares the transcripts of some commands with a golden file. */
function golden(name: string, ...runs: readonly (readonly string[])[]): Promise<void> {
  const nodes = [{ name: "shop", peer: node.peer }];
  const join = ["--network", "orders", "--seed", node.addresses[0] ?? ""];
  return goldenAt({ nodes, join }, `log-${name}`, ...runs.map((args) => ({ args })));
}

function readLog(line: string, options?: InvokeOptions) {
  const join = ["--network", "orders", "--seed", node.addresses[0] ?? ""];
  return invoke(["event-logs", "read", ...line.split(" "), "-o", "value", ...join], options);
}

/** Through this prototype, a test can intercept the handle that a command opens. */
function prototypeOf(log: EventLog<number>): EventLog<number> {
  onTestFinished(() => void vi.restoreAllMocks());
  return Object.getPrototypeOf(log);
}

beforeAll(async () => {
  node = await createNode({
    network: "orders",
    data: "memory",
    ...servingSpace,
    listen: ["127.0.0.1:0"],
    authorities,
  });
  const orders = await node.open(Orders);
  worker = orders.work("billing", (item) => {
    if (item === "desk") throw Object.assign(new PermanentError("no card"), { stack: "no card" });
  });
  await orders.appendMany([{ value: "lamp", key: "ann" }, { value: "desk" }]);
});
afterAll(() => node.close());

test("logs, their groups and their events are listed, and a group is no queue in a listing", async () => {
  const billing = (await node.open(Orders)).consumerGroup("billing");
  await expect.poll(() => billing.status()).toMatchObject({ lag: 0, deadLetters: 1 });
  await golden(
    "ls",
    ["event-logs", "ls"],
    ["event-logs", "ls", "--timeout", "1ms"],
    ["collections", "ls"],
    ["queues", "ls"],
    ["collections", "keys", "orders"],
  );
  await golden("show", ["event-logs", "show", "orders"], ["event-logs", "show", "order"]);
  await golden(
    "read",
    ["event-logs", "read", "orders"],
    ...["1", "latest", "3", "last"].map((from) => ["event-logs", "read", "orders", "--from", from]),
    ["queues", "jobs", "orders#billing"],
  );
});

test("events are appended, and a group is moved and deleted", async () => {
  const seek = ["event-logs", "seek", "orders", "billing"];
  const remove = ["event-logs", "delete-group", "orders", "billing", ...acting];
  await golden(
    "refusals",
    remove,
    [...seek, "9", ...acting],
    ["event-logs", "append", "order", "1", ...acting],
  );
  await worker.close();
  await golden("append", [
    "event-logs",
    "append",
    "orders",
    '"sofa"',
    "--id",
    "7",
    "--key",
    "bob",
    ...acting,
  ]);
  await golden("seek", [...seek, "1", ...acting]);
  const orders = await node.open(Orders);
  expect((await orders.status()).groups).toMatchObject([{ nextOffset: 1, lag: 2, deadLetters: 0 }]);
  expect((await orders.read({ start: { offset: 2 }, follow: false }).next()).value).toMatchObject({
    value: "sofa",
    id: "7",
    key: "bob",
  });
  await golden("delete-group", remove);
  expect((await orders.status()).groups).toEqual([]);
});

test("the keys that hold up a group are named, and the events of one are listed and removed", async () => {
  const hooks = await node.open(defineEventLog("hooks", { schema: z.number() }));
  const failure = Object.assign(new Error("status 500"), { stack: "status 500" });
  const retry = { backoffMs: 3_600_000, maxBackoffMs: 3_600_000 };
  const sender = hooks.work("send", () => Promise.reject(failure), { retry });
  const eventsOf = (key: string, length: number) =>
    Array.from({ length }, (_, value) => ({ value, key }));
  await hooks.appendMany([...eventsOf("ann", 200), ...eventsOf("bob\u001b[2J\n", 3)]);
  await expect.poll(() => hooks.consumerGroup("send").status()).toMatchObject({ pending: 203 });
  await sender.close();
  await hooks.appendMany(eventsOf("ann", 5));

  const join = ["--network", "orders", "--seed", node.addresses[0] ?? ""];
  const terminal = { columns: 80, env: { NO_COLOR: "1" } };
  const shown = await invoke(["event-logs", "show", "hooks", ...join], terminal);
  expect(shown.out).toMatch(/send +199 +ann\nsend +2 +bob.+\n/);
  expect(shown.out).not.toContain("\u001b[2J");
  const json = await invoke(["event-logs", "show", "hooks", "--json", ...join]);
  expect(JSON.parse(json.out).groups[0].waitingKeys[0]).toEqual({ key: "ann", waiting: 199 });

  const ofAnn = ["hooks#send", "--key", "ann"];
  const refusing = { ...terminal, isInteractive: true, input: "n\n" };
  const asked = await invoke(["queues", "remove", ...ofAnn, ...asAuthority, ...join], refusing);
  expect(asked.err.replaceAll(/\s+/g, " ")).toContain("It has 205 jobs (204 waiting, 1 delayed)");
  await golden(
    "key",
    ["queues", "jobs", ...ofAnn, "--limit", "3"],
    ["queues", "remove", ...ofAnn, "--dry-run"],
    ["queues", "remove", ...ofAnn, "--dry-run", "--json"],
    ["queues", "remove", "hooks#send", "1", "999", "--dry-run"],
    ["queues", "remove", "hooks#send", "1", "203", "--dry-run"],
    ["queues", "remove", "hooks#send", "1", "203", ...acting],
    ["queues", "cancel", "hooks#send", "1", "203", ...acting],
    ["queues", "remove", ...ofAnn, ...acting],
    ["queues", "jobs", ...ofAnn],
  );
  expect(await hooks.consumerGroup("send").status()).toMatchObject({ lag: 3 });
});

test("reading begins at the last events, or at a time", async () => {
  const log = await node.open(defineEventLog("steps", { schema: z.number() }));
  await log.append(1);
  await log.appendMany([{ value: 2 }, { value: 3 }]);
  expect((await readLog("steps --last 1")).out).toBe("3\n");
  expect((await readLog("steps --last 9")).out).toBe("1\n2\n3\n");
  expect((await readLog("steps --since 1h")).out).toBe("1\n2\n3\n");
  await log.append(4); // three commands take more than a millisecond, so no earlier event has its time
  const { value: newest } = await log.read({ start: { offset: 3 }, follow: false }).next();
  expect((await readLog(`steps --since ${newest?.at.toISOString()}`)).out).toBe("4\n");
  for (const wrong of ["--since 2030", "--last -1", "--last 1 --since 1h", "--last 0 --from 0"])
    expect(await readLog(`steps ${wrong}`)).toMatchObject({ exitCode: 2, out: "" });
});

test.each([
  ["--last 1", "2\n", 0],
  ["--last 0", "", 0],
  ["--last 0 --follow", "3\n", 130],
])("%s counts from the end that a busy log had at the start", async (flags, out, exitCode) => {
  const log = await node.open(
    defineEventLog(`busy${flags.replaceAll(" ", "")}`, { schema: z.number() }),
  );
  await log.appendMany([{ value: 1 }, { value: 2 }]);
  const status = await log.status();
  await log.append(3);
  vi.spyOn(prototypeOf(log), "~offsets").mockResolvedValueOnce(status);
  expect(await readLog(`${log.name} ${flags}`, { until: /3/ })).toMatchObject({ out, exitCode });
});

test("--since with a time in the future skips the events that arrive before that time", async () => {
  const log = await node.open(defineEventLog("early", { schema: z.number() }));
  await log.append(1);
  const arriving = log.read({ start: "first", follow: false });
  vi.spyOn(prototypeOf(log), "read").mockReturnValueOnce(arriving);
  expect(await readLog("early --since 2200-01-01T00:00:00Z --follow")).toMatchObject({
    exitCode: 0,
    out: "",
  });
});

test("with --follow, events are printed as they are appended", async () => {
  const orders = await node.open(defineEventLog("ticks", { schema: z.number() }));
  await orders.append(1);
  const join = ["--network", "orders", "--seed", node.addresses[0] ?? ""];
  const { out } = await invoke(
    ["event-logs", "read", "ticks", "--follow", "-o", "value", ...join],
    {
      onOut: (text) => void (/^[12]/.test(text) && orders.append(Number(text) + 1)),
      until: /3/,
    },
  );
  expect(out).toBe("1\n2\n3\n");
});

test("the items that a recording lacks are listed, and named where they are missing", async () => {
  const log = await node.open(defineEventLog("recorded", { schema: z.number() }));
  // The log does not accept a text, so the recording lacks those items.
  const Items = defineStream("items", { schema: z.any() });
  await using _recorder = node.streams.record(Items, log, {
    unknownFields: "drop",
    onGap: () => {},
  });
  await using producer = node.streams.produce(Items);
  await producer.sendMany([1, "a", "b", 2]);
  await expect.poll(() => log.status()).toMatchObject({ nextOffset: 2 });

  const { out, err } = await readLog("recorded");
  expect(out).toBe("1\n2\n");
  expect(err).toContain("the recording lacks 2 of the producer's items before the event 1");
  const flags = ["--json", "--network", "orders", "--seed", node.addresses[0] ?? ""];
  const events = await invoke(["event-logs", "read", "recorded", ...flags]);
  expect(events.out.match(/"missingBefore":\d+/g)).toEqual(['"missingBefore":2']);
  const { logs } = JSON.parse((await invoke(["event-logs", "ls", ...flags])).out);
  expect(logs).toContainEqual(expect.objectContaining({ name: "recorded", missingItems: 2 }));
});

test("a log is shown with its recorders and views, also if a node cannot be inspected", async () => {
  const Sales = defineEventLog("sales", { schema: z.number() });
  const log = await node.open(Sales);
  const Till = defineStream("till", { schema: z.any() });
  await using _recorder = node.streams.record(Till, log, {
    unknownFields: "drop",
    onGap: () => {},
  });
  await using producer = node.streams.produce(Till);
  await producer.sendMany([1, "unreadable", 2, 3]);
  await expect.poll(() => log.status()).toMatchObject({ nextOffset: 3 });
  const sum = { from: Sales, initial: () => 0 };
  await using revenue = node.views.fold(
    defineView("revenue", { ...sum, version: 2, reduce: (total, cents) => total + cents }),
  );
  const reduce = (total: number, cents: number): number => {
    if (cents === 2) throw new Error("an even amount");
    return total + cents;
  };
  await using odd = node.views.fold(defineView("odd", { ...sum, reduce }));
  await revenue.when.ready();
  await expect(odd.when.ready()).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  const seeds = node.addresses;
  await using bare = await composeNode({
    network: "orders",
    seeds,
    transport: libp2pTransport({ listen: ["127.0.0.1:0"], mdns: false }),
    services: { discovery: discovery() },
  });
  await expect.poll(() => node.discovery.catalog.value.peers.has(bare.peer)).toBe(true);

  const show = ["event-logs", "show", "sales", "--network", "orders", "--seed", seeds[0] ?? ""];
  const { out, err, exitCode } = await invoke(show, { columns: 80, env: { NO_COLOR: "1" } });
  expect(out).toMatch(/^missing items +1$/m);
  expect(out).toMatch(/^till +\S+ +running +1 +0 B$/m);
  expect(out).toMatch(/^odd +\S+ +- +HANDLER_FAILED +2 +1 +-\nrevenue +\S+ +2 +ready +0 +1 /m);
  expect(err).toContain("1 node could not be inspected");
  expect(exitCode).toBe(0);
  const { peer } = node;
  expect(JSON.parse((await invoke([...show, "--json"])).out)).toMatchObject({
    missingItems: 1,
    recorders: [{ peer, stream: "till" }],
    views: [
      { peer, name: "revenue", version: 2, lag: 0 },
      { peer, name: "odd", lag: 2, error: "HANDLER_FAILED" },
    ],
  });
  expect((await invoke([...show, "-o", "ndjson"])).out).toBe("");
});

test("the settings of a log are shown and configured", async () => {
  const Clicks = defineEventLog("clicks", { schema: z.number(), retain: { bytes: 1_000_000 } });
  const clicks = await node.open(Clicks);
  for (const value of [1, 2, 3]) await clicks.append(value);
  const configure = ["collections", "configure", "clicks"];
  await golden(
    "configure",
    configure,
    [...configure, "retain.bytes=1", ...asAuthority],
    ...["retain.jobs=5", "retain.forMs=soon", "retain.bytes=0", "bytes"].map((wrong) => [
      ...configure,
      wrong,
      ...acting,
    ]),
    [...configure, "retain.bytes=Infinity", ...acting],
    [...configure, "retain.forMs=7d", "retain.bytes=1", "duplicateWindowMs=500", ...acting],
  );
  expect(await clicks.status()).toMatchObject({ firstOffset: 2, nextOffset: 3 });
});
