import type { Machine, Process } from "@mosaik/simulator";
import { defineEventLog, defineStream, type Node, type Producer } from "../../../src/index.ts";
import { drawItems, type Item, itemSchema } from "./items.ts";
import type { Shape } from "./plan.ts";
import type { Scene } from "./scene.ts";

const Feed = defineStream("feed", { schema: itemSchema });
/** Without a duplicate window, only the recorders keep an item from being appended twice. */
const Recorded = defineEventLog("recorded", { schema: itemSchema, duplicateWindowMs: 0 });

/** A feed that both workers record. It never fails and keeps all its items, so nothing excuses a gap. */
export class Recording {
  readonly #scene: Scene;
  readonly #feed: Machine;
  #producer: Producer<Item> | undefined;
  #sent = 0;
  /** How many events the follower of the log has read, in all its lives. */
  #followed = 0;

  constructor(scene: Scene, workers: readonly [Machine, Machine]) {
    this.#scene = scene;
    this.#feed = scene.sim.addMachine({ name: "feed", isSpared: true });
    const untilEnd = (work: (process: Process) => Promise<void>) => (process: Process) =>
      void work(process).catch((error: unknown) => {
        if (process.isAlive && !process.isClosing) throw error;
      });
    for (const worker of workers) worker.run(untilEnd((process) => this.#record(process)));
    workers[1].run(untilEnd((process) => this.#follow(process)));
  }

  async start(): Promise<void> {
    await this.#feed.start();
    const recent = { items: 100_000, bytes: 64e6 };
    this.#producer = this.#feed.runningProcess.node.streams.produce(Feed, { recent });
  }

  /** Sends the next items as fast as the recorders take them. */
  async send(shape: Shape): Promise<void> {
    const { dice, plan } = this.#scene;
    const items = drawItems(dice, "feed", shape, plan.bytes, this.#sent);
    this.#sent += items.length;
    await this.#producer?.sendMany(items);
  }

  /** Waits until a reader that follows the log has had every item so far. */
  untilRecorded(): Promise<void> {
    const what = `the follower of the recording has read ${this.#sent} items`;
    return this.#scene.sim.expect(what, () => this.#followed >= this.#sent);
  }

  /** Reports events that a recorder has added after the last item. */
  async audit(node: Node): Promise<void> {
    const { sim } = this.#scene;
    const { nextOffset, missingItems } = await (await node.open(Recorded)).status();
    sim.count("recordedItems", nextOffset);
    if (nextOffset !== this.#sent || missingItems > 0)
      sim.violation(
        `the recording of ${this.#sent} items has ${nextOffset}, and lacks ${missingItems}`,
      );
  }

  async #record({ node, machine }: Process): Promise<void> {
    const { sim } = this.#scene;
    node.streams.record(Feed, await this.#scene.insist(() => node.open(Recorded)), {
      unknownFields: "drop",
      onGap: ({ count }) => sim.trace(`the recorder of ${machine.name} reports a gap of ${count}`),
    });
  }

  async #follow(process: Process): Promise<void> {
    const { sim } = this.#scene;
    const log = await this.#scene.insist(() => process.node.open(Recorded));
    for await (const { offset, value } of log.read({ start: { offset: this.#followed } })) {
      if (!process.isAlive) return;
      if (offset !== this.#followed)
        return sim.violation(`a follower has read offset ${offset} in place of ${this.#followed}`);
      if (value.number !== offset)
        return sim.violation(`the recording has item ${value.number} in place of item ${offset}`);
      this.#followed++;
    }
  }
}
