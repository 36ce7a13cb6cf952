import { defineFunction, defineStream, defineTopic, isMosaikError } from "mosaik";
import { z } from "zod";
import type { Cluster } from "../cluster.ts";
import type { CallLine, Line } from "../messages.ts";
import { type Model, type Player, repeat } from "./workload.ts";

// Each process has a new peer id, so a producer or a publisher never restarts, and numbers its messages from 0.
const Numbers = defineStream("numbers", { schema: z.number() });
const News = defineTopic("news", { schema: z.number() });
const Echo = defineFunction("echo", { input: z.string(), output: z.string() });

const pauseMs = 1_000;

/** Produces and consumes a stream. Each item arrives once and in order, or is counted in an exact gap. */
export async function stream(player: Player): Promise<void> {
  const { node, closing, report } = player;
  const producer = node.streams.produce(Numbers, { recent: { items: 8 } });
  const consumer = node.streams.consume(Numbers, { start: "first", own: false });
  const consume = async (): Promise<void> => {
    const next = new Map<string, number>();
    for await (const delivery of consumer.deliveries()) {
      const expected = next.get(delivery.producer) ?? 0;
      const count = delivery.kind === "gap" ? delivery.count : 1;
      if (count === undefined || (delivery.kind === "item" && delivery.item !== expected))
        throw new Error(`item ${expected} was due, but a consumer got ${JSON.stringify(delivery)}`);
      next.set(delivery.producer, expected + count);
      report({ kind: "count", what: delivery.kind === "gap" ? "stream gaps" : "stream items" });
    }
  };
  let sent = 0;
  await Promise.all([consume(), repeat(player, pauseMs, closing, () => producer.send(sent++))]);
}

/** Publishes and subscribes. Messages arrive at most once and in order, and none is skipped without a notice. */
export async function topic(player: Player): Promise<void> {
  const { node, closing, report } = player;
  const subscription = await node.topics.subscribe(News, "all", {
    own: false,
    onGap: () => report({ kind: "count", what: "topic losses" }),
  });
  const read = async (): Promise<void> => {
    const latest = new Map<string, { value: number; missedBefore: number }>();
    let missed = 0;
    for await (const message of subscription) {
      const { publisher, value } = message;
      missed += message.missed;
      const before = latest.get(publisher) ?? { value: value - 1, missedBefore: missed };
      if (value <= before.value || (value > before.value + 1 && missed === before.missedBefore))
        throw new Error(`a subscriber got the message ${value} straight after ${before.value}`);
      latest.set(publisher, { value, missedBefore: missed });
      report({ kind: "count", what: "topic messages" });
    }
  };
  let sent = 0;
  const publish = () =>
    node.topics.publish(News, "all", sent++).catch((error: unknown) => {
      // The process was paused while the call waited. The subscribers get a notice.
      if (!isMosaikError(error, "UNKNOWN_OUTCOME")) throw error;
    });
  await Promise.all([read(), repeat(player, pauseMs, closing, publish)]);
}

/** Serves a function that is not idempotent. */
export async function serve({ node, dice, report }: Player): Promise<void> {
  node.functions.serve(Echo, async (id) => {
    report({ kind: "function", id, fate: "ran" });
    await new Promise((resolve) => setTimeout(resolve, dice.between(0, 300)));
    return id;
  });
}

/** Calls that function. */
export function call(player: Player): Promise<void> {
  const { node, closing, report } = player;
  return repeat(player, pauseMs, closing, async () => {
    const id = player.tag();
    try {
      const answer = await node.functions.call(Echo, id, { timeoutMs: 3_000 });
      if (answer !== id) throw new Error(`the call ${id} got the answer to ${answer}`);
      report({ kind: "function", id, fate: "answered" });
    } catch (error) {
      if (isMosaikError(error, "UNAVAILABLE")) report({ kind: "function", id, fate: "refused" });
      else if (!isMosaikError(error, "UNKNOWN_OUTCOME")) throw error;
    }
  });
}

/** A call runs at most once, and not at all if it was refused. Messages flow again after the faults. */
export class MessagingModel implements Model {
  readonly #cluster: Cluster;
  readonly #fates = new Map<string, CallLine["fate"]>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  take(line: Line): void {
    if (line.kind !== "function") return;
    const { id, fate } = line;
    const before = this.#fates.get(id);
    if (before !== (fate === "answered" ? "ran" : undefined))
      this.#cluster.journal.violations.push(`the call ${id} is "${fate}" after "${before}"`);
    this.#fates.set(id, fate);
    if (fate === "answered") this.#cluster.count("calls");
  }

  async audit(): Promise<string[]> {
    const { counts } = this.#cluster;
    const before = new Map(counts);
    for (const what of ["stream items", "topic messages", "calls"])
      await this.#cluster.expect(`${what} arrive`, () => counts.get(what) !== before.get(what));
    return [];
  }
}
