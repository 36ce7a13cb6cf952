import { once } from "node:events";
import { showDashboard } from "@mosaik/cli/internal";
import { quoteForShell, sanitizeText } from "@mosaik/primitives/internal";
import { type Arguments, readArguments, usage } from "./arguments.ts";
import { type Cluster, createCluster } from "./cluster/cluster.ts";
import { offerInspector } from "./dashboard/inspector-page.ts";
import { EventLog, ProcessPage } from "./dashboard/process-page.ts";
import { playStory } from "./story/play.ts";

type Run = Extract<Arguments, { kind: "run" }>;

const { NO_COLOR, TERM } = process.env;

const exitCodes = { ok: 0, failed: 1, misuse: 2, interrupted: 130 } as const;

/** Plays the story. The exit code says whether every check passed. */
async function story(run: Run, signal: AbortSignal): Promise<number> {
  const say = (line: string): void => (run.json ? console.error(line) : console.log(line));
  say(`network ${run.network}`);
  const cluster = await createCluster({
    ...run,
    signal,
    say: (name, text) => say(`      ${name}: ${sanitizeText(text)}`),
  });
  say(`inspector: ${(await offerInspector(cluster.node)).link}`);
  const result = await playStory({ cluster, signal, say });
  const { ok, nodes, subscriptions, items, convergenceMs } = result;
  if (run.json) console.log(JSON.stringify(result));
  else {
    const figures = `${nodes} nodes, ${subscriptions} subscriptions, ${items} items`;
    say(`${ok ? "ok" : "FAILED"}: ${figures}, converged in ${convergenceMs} ms`);
  }
  if (signal.aborted) return exitCodes.interrupted;
  return ok ? exitCodes.ok : exitCodes.failed;
}

/** Shows the cluster in the dashboard of `mosaik top`, with an additional tab for its processes. */
async function live(run: Run, signal: AbortSignal): Promise<number> {
  console.log("starting the nodes ...");
  const events = new EventLog();
  const cluster = await createCluster({
    ...run,
    counts: { ...run.counts, reader: 1 }, // the story starts its reader later
    signal,
    say: (name, text) => events.add(`${name}: ${text}`),
  });
  try {
    const { node } = cluster;
    const inspector = await offerInspector(node);
    await untilStarted(cluster, signal);
    inspector.open();
    const [, host, port] = /\/ip4\/([\d.]+)\/tcp\/(\d+)/.exec(node.addresses[0] ?? "") ?? [];
    const topCommand = `mosaik top -n ${quoteForShell(run.network)} --seed ${quoteForShell(`${host}:${port}`)}`;
    const end = await showDashboard(node, {
      input: process.stdin,
      output: process.stdout,
      color: !NO_COLOR,
      everyMs: 500,
      page: new ProcessPage({ cluster, inspector, topCommand, events }),
      signal,
    });
    return end === "quit" ? exitCodes.ok : exitCodes.interrupted;
  } finally {
    console.log("stopping all nodes ...");
    await cluster.close();
  }
}

/** Waits until every process is up. Rejects if a process fails to start, or if the signal aborts. */
async function untilStarted({ started }: Cluster, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  await Promise.race([started, once(signal, "abort")]);
  signal.throwIfAborted();
}

async function main(): Promise<number> {
  const run = readArguments(process.argv.slice(2));
  if (run.kind === "help") {
    process.stdout.write(usage);
    return exitCodes.ok;
  }
  if (run.kind === "misuse") {
    process.stderr.write(`${run.reason}\ntry: demo --help\n`);
    return exitCodes.misuse;
  }
  const interrupted = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => interrupted.abort(new Error(`interrupted by ${signal}`)));
  }
  const terminal = process.stdin.isTTY && process.stdout.isTTY && TERM !== "dumb";
  const show = terminal && !run.headless ? live : story;
  try {
    return await show(run, interrupted.signal);
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    if (run.json) {
      const detail = error instanceof Error ? error.message : String(error);
      const checks = [{ name: "the cluster starts", ok: false, detail }];
      const nothing = { nodes: 0, streams: 0, subscriptions: 0, items: 0, convergenceMs: 0 };
      console.log(JSON.stringify({ ok: false, ...nothing, checks }));
    }
    return interrupted.signal.aborted ? exitCodes.interrupted : exitCodes.failed;
  }
}

process.exitCode = await main();
