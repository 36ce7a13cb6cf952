import { createNode, defineEventLog, type JobWorker, type Node, PermanentError } from "mosaik";
import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, invoke } from "./invoke.ts";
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

beforeAll(async () => {
  node = await createNode({
    network: "orders",
    data: "memory",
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

test("reading begins at the last events, or at a time", async () => {
  const log = await node.open(defineEventLog("steps", { schema: z.number() }));
  await log.append(1);
  let later = new Date(0);
  for await (const { at } of log.read({ start: "first", follow: false }))
    later = new Date(at.getTime() + 1);
  // The clock of the data node may differ from this one by a few milliseconds.
  await expect.poll(() => Date.now()).toBeGreaterThan(later.getTime() + 20);
  await log.appendMany([{ value: 2 }, { value: 3 }]);
  const join = ["--network", "orders", "--seed", node.addresses[0] ?? ""];
  const read = (...args: string[]) =>
    invoke(["event-logs", "read", "steps", "-o", "value", ...args, ...join]);
  expect((await read("--last", "1")).out).toBe("3\n");
  expect((await read("--last", "9")).out).toBe("1\n2\n3\n");
  expect((await read("--since", later.toISOString())).out).toBe("2\n3\n");
  expect((await read("--since", "1h")).out).toBe("1\n2\n3\n");
  for (const wrong of ["--since 2030", "--last 1 --since 1h", "--last 1 --from 0"])
    expect(await read(...wrong.split(" "))).toMatchObject({ exitCode: 2, out: "" });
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
