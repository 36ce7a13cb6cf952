import { sumOf } from "../audit.ts";
import type { Cluster } from "../cluster.ts";
import type { Act, Stage } from "./act.ts";
import { badLine } from "./bad-line.ts";
import { type CheckResult, Checks } from "./checks.ts";
import { killAndRestart, partitionAndHeal, pauseAndResume, seedDies } from "./faults.ts";
import { leaderFreezes } from "./frozen-leader.ts";
import { join, newConsumer } from "./joining.ts";
import { lateReader } from "./late-reader.ts";
import { compareLedger, leaderDies } from "./leader.ts";
import { newMachine } from "./new-machine.ts";
import { newSpace } from "./new-space.ts";
import { ownerJoins, ownersMove } from "./owners.ts";
import { workerDies } from "./reports.ts";
import { slowReader } from "./slow-reader.ts";
import { workflowSurvives } from "./workflow.ts";

/** The outcome of a story. */
export interface StoryResult {
  readonly ok: boolean;
  /** The highest number of nodes at any time, including the dashboard's. */
  readonly nodes: number;
  /** Streams that carried data. */
  readonly streams: number;
  /** The highest number of subscriptions at any time. */
  readonly subscriptions: number;
  /** The number of items that all consumers received. */
  readonly items: number;
  /** Time from the start of the last node until the cluster had converged. */
  readonly convergenceMs: number;
  readonly checks: readonly CheckResult[];
}

/** Settings of a story. */
export interface StoryInit {
  readonly cluster: Cluster;
  /** Aborts it. */
  readonly signal: AbortSignal;
  /** Called with each line of readable output. */
  readonly say: (line: string) => void;
}

const acts: readonly Act[] = [
  killAndRestart,
  leaderDies,
  slowReader,
  newConsumer,
  lateReader,
  badLine,
  workerDies,
  workflowSurvives,
  ownerJoins,
  partitionAndHeal,
  seedDies,
  pauseAndResume,
  ownersMove,
  newSpace,
  newMachine,
  leaderFreezes,
];

/** Plays the story on a cluster that is starting, and closes the cluster. */
export async function playStory({ cluster, signal, say }: StoryInit): Promise<StoryResult> {
  const { view } = cluster.observer;
  const tell = (result: CheckResult): void => say(lineOf(result));
  const checks = new Checks({ view, tell, signal });
  const stage = { cluster, checks };
  const peak = new Peak(stage);
  let convergenceMs = 0;
  try {
    say("-- nodes start with a network name, one seed and their tags");
    convergenceMs = await join(stage);
    for (const act of acts) {
      say(`-- ${act.title}`);
      await act.play(stage);
      if (checks.results.some(({ ok }) => !ok)) break; // the others build on what failed
    }
    checks.note(accounts(stage));
    await compareLedger(stage);
  } catch (error) {
    const detail = error instanceof Error ? error.message : String(error);
    checks.note({ name: "the story runs to its end", ok: false, detail });
  } finally {
    peak[Symbol.dispose]();
  }
  await cluster.close();
  checks.note(cleanStop(cluster.supervisor));
  return {
    ok: checks.results.every((result) => result.ok),
    ...peak.figures,
    items: view.items,
    convergenceMs,
    checks: checks.results,
  };
}

/** A check as a line of text. */
function lineOf(result: CheckResult): string {
  const time = result.ms === undefined ? "" : ` in ${result.ms} ms`;
  const target = result.targetMs === undefined ? "" : ` (target: ${result.targetMs})`;
  const detail = result.detail === undefined ? "" : `: ${result.detail}`;
  return `${result.ok ? "pass" : "FAIL"}  ${result.name}${time}${target}${detail}`;
}

/** The check that no consumer missed an item or received one twice, by the items' numbers. */
function accounts({ cluster }: Stage): CheckResult {
  const nodes = [...cluster.observer.view.nodes.values()];
  const sum = sumOf(nodes.flatMap((node) => node.status?.audit ?? []));
  return {
    name: "no stream item was lost silently or arrived out of order",
    ok: sum.items > 0 && sum.lost === 0 && sum.disorder === 0,
    detail: `${sum.items} items, ${sum.gaps} reported as lost, ${sum.lost} lost silently, ${sum.disorder} out of order`,
  };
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

/** The highest numbers of nodes and subscriptions at any time. */
class Peak implements Disposable {
  readonly #streams = new Set<string>();
  #nodes = 0;
  #subscriptions = 0;
  readonly #following: Disposable;

  constructor({ cluster }: Stage) {
    const { view } = cluster.observer;
    this.#following = view.changes.subscribe(() => {
      const { links, present } = view;
      this.#nodes = Math.max(this.#nodes, present.length);
      this.#subscriptions = Math.max(this.#subscriptions, links.length);
      for (const link of links) if (link.items > 0) this.#streams.add(link.stream);
    });
  }

  get figures(): Pick<StoryResult, "nodes" | "streams" | "subscriptions"> {
    return {
      nodes: this.#nodes,
      streams: this.#streams.size,
      subscriptions: this.#subscriptions,
    };
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
  }
}
