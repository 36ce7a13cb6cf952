import { type NodeReport, watchNetwork } from "mosaik/operations";
import type { Cluster } from "../cluster/cluster.ts";
import { CheckFailed, type CheckResult, Checks } from "./checks.ts";
import { acts } from "./story.ts";

/** The outcome of the story, which `--json` prints. */
export interface StoryResult {
  readonly ok: boolean;
  /** The highest number of nodes at any time, including the dashboard's. */
  readonly nodes: number;
  /** The number of streams that carried data. */
  readonly streams: number;
  /** The highest number of subscriptions at any time. */
  readonly subscriptions: number;
  /** The number of items that all consumers received. */
  readonly items: number;
  /** The time from the start of the last node until every node knew all the others. */
  readonly convergenceMs: number;
  readonly checks: readonly CheckResult[];
}

/** Settings of the story. */
export interface StoryInit {
  readonly cluster: Cluster;
  /** Interrupts the story. */
  readonly signal: AbortSignal;
  /** Called with each line of readable output. */
  readonly say: (line: string) => void;
}

/** How often each node is asked for its report, in milliseconds. It limits the precision of the story's times. */
const everyMs = 250;

/** Plays the story on a cluster that is starting, until its end or its first failure, and closes the cluster. */
export async function playStory({ cluster, signal, say }: StoryInit): Promise<StoryResult> {
  const checks = new Checks({ tell: (result) => say(lineOf(result)), signal });
  const watch = watchNetwork(cluster.node, { everyMs });
  const figures = new Figures();
  const sampling = setInterval(() => figures.add(watch.reports), everyMs);
  try {
    for (const [title, play] of Object.entries(acts)) {
      say(`-- ${title}`);
      await play({ cluster, watch, checks });
    }
  } catch (error) {
    const detail = error instanceof Error ? error.message : String(error);
    if (!(error instanceof CheckFailed))
      checks.note({ name: "the story runs to its end", ok: false, detail });
  }
  clearInterval(sampling);
  figures.add(watch.reports);
  say("-- the end");
  await cluster.close();
  checks.note(cleanStop(cluster.supervisor));
  const { results } = checks;
  return {
    ok: results.every(({ ok }) => ok),
    ...figures.totals,
    convergenceMs: results[0]?.ms ?? 0,
    checks: results,
  };
}

/** A check as a line of text. */
function lineOf(result: CheckResult): string {
  const time = result.ms === undefined ? "" : ` in ${result.ms} ms`;
  const target = result.targetMs === undefined ? "" : ` (target: ${result.targetMs})`;
  const detail = result.detail === undefined ? "" : `: ${result.detail}`;
  return `${result.ok ? "pass" : "FAIL"}  ${result.name}${time}${target}${detail}`;
}

/** Checks that no process has exited with an error, and that no process is still running. */
function cleanStop({ pids, crashed }: Cluster["supervisor"]): CheckResult {
  const left = pids.filter((pid) => {
    try {
      return process.kill(pid, 0);
    } catch {
      return false;
    }
  });
  const wrong = [
    ...crashed.map((name) => `${name} exited with an error, or hung`),
    ...left.map((pid) => `process ${pid} is still running`),
  ];
  return {
    name: "every process shuts down cleanly",
    ok: wrong.length === 0,
    detail: wrong.length === 0 ? `${pids.length} were started` : wrong.join(", "),
  };
}

/** Collects the figures of the result from the reports of the nodes. */
class Figures {
  #nodes = 0;
  #subscriptions = 0;
  readonly #streams = new Set<string>();
  /** The items of each consumer that has ever reported, so that those of a killed process still count. */
  readonly #items = new Map<string, number>();

  add(reports: readonly NodeReport[]): void {
    let subscriptions = 0;
    for (const { peer, node, streams } of reports) {
      for (const [id, { name, items, producers }] of Object.entries(streams?.consumed ?? {})) {
        subscriptions += Object.keys(producers).length;
        if (items > 0) this.#streams.add(name);
        this.#items.set(`${peer} ${node?.startedAt} ${id}`, items);
      }
    }
    this.#nodes = Math.max(this.#nodes, reports.filter(({ node }) => node !== undefined).length);
    this.#subscriptions = Math.max(this.#subscriptions, subscriptions);
  }

  get totals(): Pick<StoryResult, "nodes" | "streams" | "subscriptions" | "items"> {
    return {
      nodes: this.#nodes,
      streams: this.#streams.size,
      subscriptions: this.#subscriptions,
      items: [...this.#items.values()].reduce((sum, items) => sum + items, 0),
    };
  }
}
