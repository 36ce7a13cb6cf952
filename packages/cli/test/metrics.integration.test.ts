import { readFileSync } from "node:fs";
import { request } from "node:http";
import { freePort } from "@mosaik/testing/internal/processes";
import {
  createNode,
  defineEventLog,
  defineFunction,
  defineQueue,
  defineStream,
  defineView,
  type Node,
} from "mosaik";
import { metricsByArea } from "mosaik/internal";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { parse } from "yaml";
import { z } from "zod";
import { verdictMetrics } from "../../mosaik/src/operations/prometheus.ts";
import { samples } from "../../mosaik/test/operations/samples.ts";
import { grafanaDashboard } from "../src/commands/metrics/grafana.ts";
import { startCluster } from "./cluster.ts";
import { type Invoked, invoke } from "./invoke.ts";

const known = new Set(Object.values(metricsByArea()).flatMap((all) => all.map(({ name }) => name)));
const Reading = defineStream("sensor.reading");
let station: Node;
let join: string[];

beforeAll(async () => {
  station = await createNode({ network: "metrics", listen: ["127.0.0.1:0"] });
  join = ["--network", "metrics", "--seed", station.addresses[0] ?? ""];
  station.streams.produce(Reading);
});
afterAll(() => station.close());

const nameOf = (sample: string) => sample.replace(/\{.*/, "").replace(/_(bucket|sum|count)$/, "");

describe("metrics", () => {
  test("of nodes are in Prometheus format, and all are documented", async () => {
    const { exitCode, out } = await invoke(["metrics", ...join]);
    expect(exitCode).toBe(0);
    const all = samples(out);
    expect(all.get(`mosaik_connections{peer="${station.peer}"}`)).toBeGreaterThan(0);
    for (const name of all.keys()) expect(known).toContain(nameOf(name));
    const one = await invoke(["metrics", station.peer.slice(0, 8), "--json", ...join]);
    expect(JSON.parse(one.out)).toMatchObject({ v: 1, nodes: [{ peer: station.peer }] });
  });

  test("are all on the generated dashboard", async () => {
    const { out } = await invoke(["metrics", "--generate", "grafana"]);
    expect(JSON.parse(out)).toEqual(JSON.parse(JSON.stringify(grafanaDashboard())));
    const named = new Set([...out.matchAll(/\bmosaik_[a-z_]+/g)].map(([name]) => nameOf(name)));
    expect(named).toEqual(known);
    const { panels }: { panels: { id: number; type: string }[] } = JSON.parse(out);
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
    expect(panels.filter(({ type }) => type === "timeseries")).toHaveLength(known.size);
  });

  test("of the verdict are what the alert rules use: nothing else decides what is wrong", () => {
    const file = new URL("../../../docs/operations/alerts.yml", import.meta.url);
    const rules = z.object({
      groups: z.tuple([
        z.object({
          name: z.literal("mosaik"),
          rules: z.array(
            z.strictObject({
              alert: z.string().regex(/^Mosaik[A-Za-z]+$/),
              expr: z.string(),
              for: z.string().optional(),
              labels: z.strictObject({ severity: z.enum(["critical", "warning"]) }),
              annotations: z.strictObject({ summary: z.string(), description: z.string() }),
            }),
          ),
        }),
      ]),
    });
    const { groups } = rules.parse(parse(readFileSync(file, "utf8")));
    const used = groups[0].rules.flatMap(({ expr }) => expr.match(/\bmosaik_[a-z_]+/g) ?? []);
    expect(new Set(used)).toEqual(new Set(Object.values(verdictMetrics)));
  });

  test("of a node are served over HTTP, but not to web pages", async () => {
    const stop = new AbortController();
    const address = `127.0.0.1:${await freePort()}`;
    const listening = Promise.withResolvers<void>();
    const args = ["node", "--network", "metrics", "--listen", "127.0.0.1:0", "--metrics", address];
    const running = invoke([...args, "--behind-proxy"], {
      signal: stop.signal,
      onOut: () => listening.resolve(),
    });
    await listening.promise;
    const url = `http://${address}/metrics`;
    const answer = await fetch(url, { headers: { "sec-fetch-site": "none" } });
    expect(answer.status).toBe(403);
    const ask = (path: string, headers: Record<string, string> = {}) =>
      new Promise<{ status: number | undefined; text: string }>((resolve, reject) => {
        const asking = request(`http://${address}${path}`, { headers }, (response) => {
          let text = "";
          response.on("data", (chunk) => (text += chunk));
          response.on("end", () => resolve({ status: response.statusCode, text }));
        });
        asking.on("error", reject).end();
      });
    const { status, text } = await ask("/metrics");
    expect(status).toBe(200);
    expect(samples(text).get("mosaik_connections")).toBe(0);
    expect((await ask("/metrics", { host: "attacker.example" })).status).toBe(403);
    expect((await ask("/metrics", { origin: "http://attacker.example" })).status).toBe(403);
    expect((await ask("/else")).status).toBe(404);
    stop.abort();
    await running;
  });
});

/** These have values only after a failure or a departure, at a relay, or with topics. */
const rareMetrics = new Set([
  "mosaik_connections_closed_total",
  "mosaik_connections_refused_total",
  "mosaik_dials_failed_total",
  "mosaik_discovery_entries_refused_total",
  "mosaik_discovery_gossip_dropped_total",
  "mosaik_discovery_peers_departed_total",
  "mosaik_function_call_errors_total",
  "mosaik_function_refusals_total",
  "mosaik_group_storage_errors_total",
  "mosaik_node_problems",
  "mosaik_queue_failures_total",
  "mosaik_relayed_bytes_total",
  "mosaik_schedule_last_run_timestamp_seconds",
  "mosaik_stream_items_returned_total",
  "mosaik_stream_refusals_total",
  "mosaik_stream_too_slow_total",
  "mosaik_topic_dropped_total",
  "mosaik_topic_missed_total",
  "mosaik_topic_published_total",
  "mosaik_topic_received_total",
  "mosaik_topic_subscriptions",
]);

test("processes at work declare exactly the metrics of the dashboard, and have values for them", async () => {
  await using cluster = await startCluster();
  const seeds = cluster.nodes.map(({ address }) => address);
  await using client = await createNode({ network: "golden", listen: ["127.0.0.1:0"], seeds });
  const Quote = defineFunction("pricing.quote", { input: z.object({ sku: z.string() }) });
  await client.functions.call(Quote, { sku: "A1" }, { timeoutMs: 120_000 });
  const mails = await client.open(defineQueue("mails", { schema: z.string() }));
  mails.work(() => {});
  await mails.add("ann");
  const Orders = defineEventLog("orders", { schema: z.string() });
  const orders = await client.open(Orders);
  client.views.fold(defineView("count", { from: Orders, initial: () => 0, reduce: (n) => n + 1 }));
  orders.work("shipping", () => {});
  await orders.append("nail");
  const Parcels = defineStream<string>("parcels");
  client.streams.work(Parcels, "packers", () => {});
  await client.streams.produce(Parcels).send("nail");

  const namesIn = (text: string, form: RegExp) => new Set(text.match(form)?.map(nameOf));
  const dashboard = await invoke(["metrics", "--generate", "grafana"]);
  const shown = namesIn(dashboard.out, /\bmosaik_[a-z_]+/g);
  const scrape = async () => (await invoke(["metrics", ...cluster.join])).out;
  const withoutValue = async () => {
    const measured = namesIn(await scrape(), /^mosaik_[a-z_]+/gm);
    return [...shown].filter((name) => !measured.has(name) && !rareMetrics.has(name));
  };
  await expect.poll(withoutValue, { timeout: 120_000, interval: 1_000 }).toEqual([]);
  expect(namesIn(await scrape(), /(?<=^# TYPE )\w+/gm)).toEqual(shown);
});

test("the verdict is served for Prometheus while the network changes", async () => {
  const stop = new AbortController();
  const address = `127.0.0.1:${await freePort()}`;
  const running = invoke(["status", "--metrics", address, ...join], { signal: stop.signal });
  const serves = (text: string): Promise<boolean> =>
    vi.waitUntil(
      async () => {
        const answer = await fetch(`http://${address}/metrics`).catch(() => undefined);
        return (await answer?.text())?.includes(text) ?? false;
      },
      { timeout: 120_000, interval: 200 },
    );
  await serves('mosaik_problems{severity="warning"} 0');
  const alarms = station.streams.consume(defineStream("sensor.alarm"));
  await serves('mosaik_problem{severity="warning",title="sensor.alarm has no producer"');
  await alarms.close();
  await serves('mosaik_problems{severity="warning"} 0');
  stop.abort();
  await running;
}, 300_000);

test("events of all nodes are printed as they happen, and commands make none", async () => {
  const guest = await createNode({
    network: "metrics",
    listen: ["127.0.0.1:0"],
    seeds: join.slice(-1),
  });
  // A tag of the application does not turn a command into a node.
  expect((await invoke(["peers", "ls", "--tag", "web", ...join])).exitCode).toBe(0);
  const stop = new AbortController();
  let heard = "";
  const running: Promise<Invoked> = invoke(["events", "--old", "--kind", "peer", ...join], {
    signal: stop.signal,
    onOut: (text) => (heard += text),
  });
  await vi.waitUntil(() => heard.includes(`"facts":{"peer":"${guest.peer}"`), { timeout: 60_000 });
  await guest.close();
  await vi.waitUntil(() => heard.includes("peer.departed"), { timeout: 60_000 });
  stop.abort();
  await running;
  for (const line of heard.trim().split("\n")) {
    expect(JSON.parse(line)).toMatchObject({
      v: 1,
      event: expect.stringMatching(/^peer\./),
      facts: { peer: expect.toBeOneOf([guest.peer, station.peer]) },
    });
  }
});
