import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { processesOf, start } from "./headless.ts";

const bin = fileURLToPath(new URL("../../../packages/cli/src/bin.ts", import.meta.url));

test("the story without a terminal: all checks hold, and it ends with one line of JSON", async () => {
  const demo = start(["--headless", "--json", "--metrics"]);
  await Promise.race([scraped(demo), demo.ended]);
  const code = await demo.ended;
  const lines = demo.stdout().trimEnd().split("\n");
  const result = JSON.parse(lines.at(-1) ?? "");
  const failed = result.checks.filter((check: { ok: boolean }) => !check.ok);
  // The failed checks come first, because a long output is cut in the logs of CI.
  expect(failed, `${JSON.stringify(failed)}\n${demo.stderr()}`).toEqual([]);
  expect(result).toMatchObject({ ok: true, streams: 3 });
  expect(result.nodes).toBeGreaterThanOrEqual(10);
  expect(result.items).toBeGreaterThan(1_000);
  expect(lines).toHaveLength(1);
  expect(demo.stderr()).toContain("pass  its data flows again after its restart");
  expect(demo.stderr()).toContain("pass  a new leader is elected and commits entries");
  expect(demo.stderr()).toContain("pass  no acknowledged entry was lost");
  expect(demo.stderr()).toContain("pass  every transaction was applied completely");
  expect(demo.stderr()).toContain("pass  the bad line becomes a dead letter");
  expect(demo.stderr()).toContain("pass  the job is completed exactly once");
  expect(demo.stderr()).toContain("pass  the event log has each summary once");
  expect(demo.stderr()).toContain("pass  its presence entry disappears with it");
  expect(demo.stderr()).toContain("pass  a new process finishes the workflow");
  expect(demo.stderr()).toContain("pass  all nodes reconnect when the partition ends");
  expect(demo.stderr()).toContain("pass  the seed is found again at its address");
  expect(demo.stderr()).toContain("pass  it continues over the same subscriptions");
  expect(demo.stderr()).toContain("pass  the new recorder takes a share of the keys");
  expect(demo.stderr()).toContain("pass  the keys of the killed recorder get a new owner");
  expect(demo.stderr()).toContain("pass  the queue leaves the aggregators");
  expect(demo.stderr()).toContain("pass  without a restart, every sensor and every recorder");
  expect(demo.stderr()).toContain("pass  writes wait for only a part of the move");
  expect(demo.stderr()).toContain("pass  the queue keeps working while all 4 aggregators");
  expect(demo.stderr()).toContain("pass  no job was lost or run twice");
  expect(demo.stderr()).toContain("pass  writes resume while it is frozen");
  expect(demo.stderr()).toContain("pass  the verdict names the frozen node");
  expect(demo.stderr()).toContain("pass  every process shuts down cleanly");
  expect(demo.stderr()).toContain("pass  replicas move to it by themselves");
  expect(demo.stderr()).toContain("pass  every space has all that was written to it");
  expect(code).toBe(0);
  expect(processesOf(demo.network)).toEqual([]);
}, 600_000);

/** Until the nodes of a demo tell Prometheus all that the dashboard of metrics shows. */
async function scraped({ network, stderr }: ReturnType<typeof start>): Promise<void> {
  await allStarted(network);
  const dashboard = await mosaik("metrics", "--generate", "grafana");
  const named = names(dashboard, /\bmosaik_[a-z_]+/g);
  const scrape = async (): Promise<string> => {
    const urls = stderr().match(/http:\/\/[\d.:]+\/metrics/g) ?? [];
    // the story kills some of them
    return (await Promise.all(urls.map((url) => get(url).catch(() => "")))).join("");
  };
  // some have still to be up, and to join their group
  const missing = async (form: RegExp): Promise<string[]> => {
    const told = names(await scrape(), form);
    return [...named].filter((name) => !told.has(name) && !rareMetrics.has(name));
  };
  const patience = { timeout: 170_000, interval: 1_000 }; // each look asks all nodes
  await expect.poll(() => missing(/^mosaik_[a-z_]+(?=[{ ])/gm), patience).toEqual([]);
  expect(names(await scrape(), /(?<=^# TYPE )mosaik_[a-z_]+/gm)).toEqual(named);
}

/** Metrics that appear only after a failure, with a label for the reason, at a relay, or with topics or schedules. */
const rareMetrics = new Set([
  "mosaik_connections_closed_total",
  "mosaik_connections_refused_total",
  "mosaik_dials_failed_total",
  "mosaik_function_call_errors_total",
  "mosaik_function_refusals_total",
  "mosaik_group_storage_errors_total",
  "mosaik_queue_failures_total",
  "mosaik_relayed_bytes_total",
  "mosaik_schedule_last_run_timestamp_seconds",
  "mosaik_schedule_next_run_timestamp_seconds",
  "mosaik_stream_items_returned_total",
  "mosaik_discovery_gossip_dropped_total",
  "mosaik_discovery_peers_departed_total",
  "mosaik_stream_refusals_total",
  "mosaik_stream_too_slow_total",
  "mosaik_topic_dropped_total",
  "mosaik_topic_missed_total",
  "mosaik_topic_published_total",
  "mosaik_topic_received_total",
  "mosaik_topic_subscriptions",
]);

/** The metrics that a text names in a form. */
function names(said: string, form: RegExp): Set<string> {
  const found = [...said.matchAll(form)].map(([name]) => name.replace(/_(bucket|sum|count)$/, ""));
  return new Set(found.sort());
}

/** The response body of a server. */
async function get(url: string): Promise<string> {
  return (await fetch(url)).text();
}

/** The output of a `mosaik` command. */
async function mosaik(...args: readonly string[]): Promise<string> {
  const command = ["--conditions=mosaik-source", bin, ...args];
  return (await promisify(execFile)(process.execPath, command, { maxBuffer: 2 ** 26 })).stdout;
}

/** Waits until every node has its process: some are still on their way into the network then. */
async function allStarted(network: string): Promise<void> {
  const count = (): number => processesOf(network).length;
  await expect.poll(count, { timeout: 170_000, interval: 200 }).toBeGreaterThanOrEqual(10);
}
