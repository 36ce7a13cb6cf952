import { setTimeout as sleep } from "node:timers/promises";
import type { MovableSet } from "@mosaik/simulator";
import { defineEventLog, defineMap, isMosaikError, type Node } from "mosaik";
import { z } from "zod";
import { expectedCodes, insist } from "../../../../store/test/jobs/simulation/expectations.ts";
import type { Cluster } from "../cluster.ts";
import type { Append, Line } from "../messages.ts";
import { type Model, type Player, repeat } from "./workload.ts";

const Events = defineEventLog("events", { schema: z.string() });
/** For each key, the offset that was handled last. For each offset, the offset of its key that was handled before it. */
const Handled = defineMap("handled", { schema: z.number() });
const group = "billing";

/** Appends events, some of them in transactions, and repeats those that fail with the same id. */
export function append(player: Player, until: AbortSignal): Promise<void> {
  const { node, dice, process, now, report } = player;
  return repeat(player, 1_000, until, async () => {
    const value = player.tag();
    const options = { id: value, key: `key ${dice.between(1, 4)}` };
    const calledAt = now();
    const note = (outcome: Append["outcome"]): void =>
      report({ kind: "append", value, calledAt, outcome, returnedAt: now() });
    note("unknown");
    for (let isInDoubt = false; ; await sleep(200)) {
      try {
        if (dice.chance(0.2))
          await node.transaction((tx) => tx.open(Events).append(value, options));
        else {
          const { offset } = await (await node.open(Events)).append(value, options);
          report({ kind: "event", seenBy: "producer", process, value, offset });
        }
        return note("ok");
      } catch (error) {
        const codes = [...expectedCodes, "CONFLICT", "TIMEOUT"];
        if (!isMosaikError(error) || !codes.includes(error.code)) throw error;
        isInDoubt ||= error.code === "UNKNOWN_OUTCOME";
        if (!isInDoubt) return note("failed");
      }
    }
  });
}

/** Follows the log from shortly before its end. */
export async function follow({ node, process, report }: Player): Promise<void> {
  const log = await insist({ sleep }, () => node.open(Events));
  const { nextOffset } = await insist({ sleep }, () => log.status());
  let expected = Math.max(0, nextOffset - 20);
  for await (const { value, offset } of log.read({ start: { offset: expected } })) {
    if (offset !== expected) throw new Error(`a follower got ${offset} instead of ${expected}`);
    report({ kind: "event", seenBy: "follower", process, value, offset });
    expected++;
  }
}

/** Works in the consumer group. The transactions leave a trace of the order in which they have committed. */
export async function consume({ node, process, report }: Player): Promise<void> {
  const log = await insist({ sleep }, () => node.open(Events));
  log.work(
    group,
    (value, run) => {
      const { offset, key = "no key" } = run;
      report({ kind: "event", seenBy: "worker", process, value, offset });
      return run.acknowledge(async (tx) => {
        const handled = tx.open(Handled);
        await handled.set(`${offset}`, (await handled.get(key)) ?? -1);
        await handled.set(key, offset);
      });
    },
    { concurrency: 2, start: { offset: 0 }, leaseMs: 5_000 },
  );
}

/**
 * Everybody sees each event at one offset, no confirmed event is lost or out of order, and the group takes effect once for
 * each event, in the order of its key.
 */
export class EventLogModel implements Model {
  readonly set: MovableSet = { collections: [Events.name, Handled.name] };
  readonly #cluster: Cluster;
  readonly #node: Node;
  readonly #appends = new Map<string, Append>();
  /** The events that somebody has seen, by their offsets. */
  readonly #seen = new Map<number, string>();
  /** The last offset that each follower has read. */
  readonly #followers = new Map<number, number>();

  constructor(cluster: Cluster, node: Node) {
    this.#cluster = cluster;
    this.#node = node;
  }

  take(line: Line): void {
    if (line.kind === "append") this.#appends.set(line.value, line);
    if (line.kind !== "event") return;
    const { seenBy, process, value, offset } = line;
    const other = this.#seen.get(offset) ?? value;
    if (other !== value)
      this.#cluster.journal.violations.push(`the events ${other} and ${value} are at ${offset}`);
    this.#seen.set(offset, value);
    if (seenBy === "follower") this.#followers.set(process, offset);
  }

  async audit(): Promise<string[]> {
    const cluster = this.#cluster;
    const log = await cluster.insist(() => this.#node.open(Events));
    await cluster.expect("the consumer group has no lag", async () => {
      const status = await cluster.insist(() => log.consumerGroup(group).status());
      return status?.lag === 0;
    });
    const events = await cluster.collect(() => log.read({ start: "first", follow: false }));
    const values = events.map(({ value }) => value);
    cluster.readReports();
    const problems = [...this.#checkLog(values)];
    if (problems.length > 0) return problems;
    await cluster.expect("all followers have reached the end of the log", () =>
      cluster
        .playing("follow")
        .every((one) => (this.#followers.get(one) ?? -1) === events.length - 1),
    );

    const map = await cluster.insist(() => this.#node.open(Handled));
    const handled = new Map(await cluster.collect(() => map.entries()));
    const letters = await cluster.collect(() => log.consumerGroup(group).deadLetters());
    cluster.counts.set("events", events.length);
    cluster.counts.set("handled events", events.length - letters.length);
    return [...checkGroup(events.length, handled, new Set(letters.map(({ offset }) => offset)))];
  }

  *#checkLog(values: readonly string[]): Generator<string> {
    for (const [offset, value] of this.#seen) {
      if (values[offset] !== value) yield `${value} was seen at ${offset}, but is not there`;
    }
    const present = new Set<string>();
    let latestCallAt = 0;
    for (const value of values) {
      if (present.has(value)) yield `the event ${value} is in the log twice`;
      present.add(value);
      const call = this.#appends.get(value);
      if (call === undefined || call.outcome === "failed") {
        yield `the event ${value} exists, although its append has failed or was never made`;
        continue;
      }
      if (call.outcome === "ok" && call.returnedAt < latestCallAt)
        yield `the event ${value} lies after an event that began when it had been confirmed`;
      latestCallAt = Math.max(latestCallAt, call.calledAt);
    }
    for (const { value, outcome } of this.#appends.values()) {
      if (outcome === "ok" && !present.has(value)) yield `the confirmed event ${value} is lost`;
    }
  }
}

/** The handler never fails, but an event that has lost five workers becomes a dead letter. */
function* checkGroup(
  events: number,
  handled: ReadonlyMap<string, number>,
  deadLetters: ReadonlySet<number>,
): Generator<string> {
  for (let offset = 0; offset < events; offset++) {
    const before = handled.get(`${offset}`);
    if (before === undefined) {
      if (!deadLetters.has(offset)) yield `the event ${offset} was never handled`;
    } else if (deadLetters.has(offset)) yield `${offset} was acknowledged, but is a dead letter`;
    else if (before >= offset)
      yield `the event ${offset} took effect after the event ${before}, which has the same key`;
  }
}
