import { createLogger } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { endLeases } from "../../src/server/tools/locks.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { leadOnce } from "./lead-once.ts";

const aborted = (signal: AbortSignal) =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));

/** Starts a data node, and a client whose warnings and errors are recorded. */
async function loggingClient(cluster: Cluster) {
  await cluster.dataNode({ founders: "this-node" });
  const lines: string[] = [];
  const log = createLogger((level, _name, text) => {
    if (level === "warn" || level === "error") lines.push(text);
  });
  return { node: await cluster.client({ log }), lines };
}

test.each([
  { leaseMs: 1_000, timeoutMs: 120_000, stopMs: 5_000 },
  { leaseMs: 12_000, timeoutMs: 120_000, stopMs: 12_000 },
  { leaseMs: 90_000, timeoutMs: 120_000, stopMs: 60_000 },
  { leaseMs: 90_000, timeoutMs: 25_000, stopMs: 20_000 },
])("a leader with a lease of $leaseMs ms gets $stopMs ms of a shutdown of $timeoutMs ms", (terms) =>
  inCluster(async (cluster) => {
    const { leaseMs, timeoutMs, stopMs } = terms;
    const { node, lines } = await loggingClient(cluster);
    const started = Promise.withResolvers<void>();
    void node.lead("books", () => new Promise(() => started.resolve()), { leaseMs });
    await started.promise;
    const next = await cluster.client();
    const closingAtMs = next.clock.monotonic();
    const closing = node.close({ timeoutMs });
    const waitedMs = (await leadOnce(next, "books", () => next.clock.monotonic())) - closingAtMs;
    expect(Math.round(waitedMs / 500) * 500).toBe(stopMs);
    await closing;
    expect(lines).toEqual([expect.stringContaining("the time for a hand-over is up")]);
  }),
);

test("an error after the signal has aborted is logged, unless it reports that abort", () =>
  inCluster(async (cluster) => {
    const { node, lines } = await loggingClient(cluster);
    const errors: Record<string, (reason: unknown) => unknown> = {
      rethrows: (reason) => reason,
      wraps: (cause) => new Error("the operation was aborted", { cause }),
      saves: () => new Error("the database has refused the books"),
    };
    let leading = 0;
    for (const [name, errorOf] of Object.entries(errors)) {
      void node.lead(name, async ({ signal }) => {
        leading++;
        await aborted(signal);
        throw errorOf(signal.reason);
      });
    }
    await cluster.until(() => leading === 3);
    await node.close();
    expect(lines).toEqual(['the function of the election "saves" failed while it was stopping']);
  }));

test("a function that keeps throwing is a problem until it has stopped doing so", () =>
  inCluster(async (cluster) => {
    const { node } = await loggingClient(cluster);
    const problems = () => node.status.value.problems;
    const stop = new AbortController();
    const lead = async ({ signal }: { signal: AbortSignal }) => {
      await sleep(node.clock, 10_000, signal);
      throw new RangeError("the document is too large");
    };
    void node.lead("source", lead, { signal: stop.signal });
    await cluster.until(() => problems().length > 0, 60_000);
    expect(problems()).toMatchObject([
      { name: "handler.failing", facts: { subject: 'the election "source"' } },
    ]);
    stop.abort();
    await cluster.until(() => problems().length === 0, 100);
  }));

test("a function that outlasts its term is a problem until it ends, because its node cannot stand", () =>
  inCluster(async (cluster) => {
    const { node } = await loggingClient(cluster);
    const problems = () => node.status.value.problems.map(({ name }) => name);
    const hanging = Promise.withResolvers<void>();
    let terms = 0;
    void node.lead("books", () => ++terms === 1 && hanging.promise);
    await cluster.until(() => terms === 1);
    await endLeases(node.data, { kind: "election", name: "books" });
    await cluster.until(() => problems().includes("leader.hung"), 20_000);
    expect(terms).toBe(1);
    hanging.resolve();
    await cluster.until(() => terms === 2);
    expect(problems()).toEqual([]);
  }));

test("a function that outlasts its term is no problem once its node has left the election", () =>
  inCluster(async (cluster) => {
    const { node } = await loggingClient(cluster);
    const problems = () => node.status.value.problems.map(({ name }) => name);
    const stop = new AbortController();
    const leading = Promise.withResolvers<void>();
    void node.lead("books", () => new Promise(() => leading.resolve()), { signal: stop.signal });
    await leading.promise;
    await endLeases(node.data, { kind: "election", name: "books" });
    await cluster.until(() => problems().includes("leader.hung"), 20_000);
    stop.abort();
    await cluster.until(() => problems().length === 0, 100);
  }));

test("the hung function of a stopped call is a problem for the next calls, which can be stopped", () =>
  inCluster(async (cluster) => {
    const { node } = await loggingClient(cluster);
    const problems = () => node.status.value.problems.map(({ name }) => name);
    const hanging = Promise.withResolvers<void>();
    const [first, second] = [new AbortController(), new AbortController()];
    let runs = 0;
    const run = () => ++runs === 1 && hanging.promise;
    void node.lead("books", run, { signal: first.signal });
    await cluster.until(() => runs === 1);
    first.abort();
    const waiting = node.lead("books", run, { signal: second.signal });
    await cluster.until(() => problems().includes("leader.hung"), 20_000);
    second.abort("enough");
    await expect(waiting).rejects.toBe("enough");
    void node.lead("books", run);
    await cluster.sleep(20_000);
    expect([runs, problems()]).toEqual([1, ["leader.hung"]]);
    hanging.resolve();
    await cluster.until(() => runs === 2 && problems().length === 0);
  }));

test("a run of a schedule that outlasts its term is the same problem", () =>
  inCluster(async (cluster) => {
    const { node } = await loggingClient(cluster);
    const problems = () => node.status.value.problems.map(({ name }) => name);
    const [started, hanging] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    void node.schedule("report", { everyMs: 1_000 }, () => {
      started.resolve();
      return hanging.promise;
    });
    await started.promise;
    await endLeases(node.data, { kind: "schedule", name: "report" });
    await cluster.until(() => problems().includes("leader.hung"), 20_000);
    hanging.resolve();
    await cluster.until(() => !problems().includes("leader.hung"), 100);
  }));

test("the run of a schedule that fails after its signal has aborted is logged", () =>
  inCluster(async (cluster) => {
    const { node, lines } = await loggingClient(cluster);
    const stop = new AbortController();
    const save = ({ signal }: { signal: AbortSignal }) => {
      stop.abort();
      throw new Error(`the database has refused the report (aborted: ${signal.aborted})`);
    };
    await node.schedule("report", { everyMs: 1_000 }, save, { signal: stop.signal });
    expect(lines).toEqual([expect.stringContaining('the schedule "report"')]);
  }));
