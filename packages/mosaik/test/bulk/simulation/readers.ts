import type { Process } from "@mosaik/simulator";
import { defineEventLog, defineMap, type Node, type SharedMap } from "../../../src/index.ts";
import { type Item, itemOf, itemSchema, keyOf } from "./items.ts";
import { hasTransfer, type ReadKind } from "./plan.ts";
import { type Change, checkScan, type Scan } from "./scan-model.ts";
import type { Scene } from "./scene.ts";

const Catalog = defineMap("catalog", { schema: itemSchema });
const Archive = defineEventLog("archive", { schema: itemSchema });

const itemBytes = 4_000;
/** No page of a scan has more entries than this. */
const pageEntriesMax = Math.ceil((256 * 1_024) / itemBytes) + 1;

/** The bulk reads of a run, with the map and the log that they read. */
export class Readers {
  readonly #scene: Scene;
  readonly #numbers: readonly number[];
  /** The writes to each entry of the map. */
  readonly #changes: Change[][];
  #begun = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#numbers = Array.from({ length: scene.plan.bytes / itemBytes }, (_, number) => number);
    this.#changes = this.#numbers.map(() => [{ source: "the start", scan: undefined, doneAt: 0 }]);
  }

  /** Stores what the seed will read. */
  async fill(node: Node): Promise<void> {
    const { plan } = this.#scene;
    const items = this.#numbers.map((number) => itemOf("the start", number, itemBytes));
    if (hasTransfer(plan, "scan", "writing-scan", "replica"))
      await (await node.open(Catalog)).setMany(items.map((item) => [keyOf(item.number), item]));
    if (hasTransfer(plan, "replay"))
      await (await node.open(Archive)).appendMany(items.map((value) => ({ value })));
  }

  /** Reads the map or the log once, and reports what it should not have seen. */
  async read(process: Process, kind: ReadKind, signal: AbortSignal): Promise<void> {
    const scene = this.#scene;
    const { sim, dice } = scene;
    const name = `${kind} ${++this.#begun}`;
    if (kind === "replay") return this.#replay(process, name, signal);
    const reverse = dice.chance(0.3);
    const route = reverse ? this.#numbers.toReversed() : this.#numbers;
    const scan: Scan = { name, startedAt: sim.now, route, seen: [], isComplete: false };
    const writes: Promise<void>[] = [];
    try {
      const map = await process.node.open(Catalog);
      using replica = kind === "replica" ? await map.replica({ signal }) : undefined;
      for await (const item of replica?.values({ reverse }) ?? map.values({ reverse, signal })) {
        scan.seen.push(item);
        // The loop rests long enough for the next pages to arrive, and writes seldom enough for the window to grow.
        if (!dice.chance(0.3 / pageEntriesMax) || kind !== "writing-scan") continue;
        if (dice.chance(0.5)) await sim.sleep(2 * scene.plan.roundTripMs);
        const distance = dice.between(pageEntriesMax + 10, 3 * pageEntriesMax);
        const number = item.number + (reverse ? -distance : distance);
        writes.push(this.#change(process, map, name, number));
        if (dice.chance(0.5)) await writes.at(-1);
      }
      scan.isComplete = true;
      scene.countIfOverlapped("overlappedScans", scan.startedAt, route.length / pageEntriesMax);
    } catch (error) {
      scene.judgeError(name, error, process, signal);
    }
    await Promise.all(writes);
    if (!process.isAlive) return;
    sim.count("scannedItems", scan.seen.length);
    const violation = checkScan(scan, this.#changes);
    if (violation !== undefined) sim.violation(violation);
  }

  /** Writes an entry in one of the ways that a loop could. */
  async #change(
    process: Process,
    map: SharedMap<string, Item>,
    scan: string,
    number: number,
  ): Promise<void> {
    const scene = this.#scene;
    const { sim, dice } = scene;
    const changes = this.#changes[number];
    // The order of two writes of one loop to one entry is not what this model is about.
    if (changes === undefined || changes.at(-1)?.scan === scan) return;
    const how = dice.pick(["set", "setMany", "delete"]);
    const source = how === "delete" ? undefined : scan;
    const change: Change = { source, scan, doneAt: Number.POSITIVE_INFINITY };
    changes.push(change);
    const [key, item]: [string, Item] = [keyOf(number), itemOf(scan, number, itemBytes)];
    try {
      if (how === "set") await map.set(key, item);
      else if (how === "setMany") await map.setMany([[key, item]]);
      else await map.delete(key);
      change.doneAt = sim.now;
      sim.count("writesAheadOfScans");
    } catch (error) {
      scene.judgeError(`a write of ${scan}`, error, process);
    }
  }

  async #replay(process: Process, name: string, signal: AbortSignal): Promise<void> {
    const scene = this.#scene;
    const { sim, dice } = scene;
    let next = dice.pick([0, dice.between(1, pageEntriesMax)]);
    try {
      const log = await process.node.open(Archive);
      const events = log.read({ start: { offset: next }, follow: false, signal });
      for await (const { offset, value } of events) {
        if (offset !== next || value.number !== next)
          return sim.violation(`${name} has found item ${value.number} in place of item ${next}`);
        next++;
        sim.count("replayedItems");
      }
      if (next < this.#numbers.length && !signal.aborted && !process.isClosing && process.isAlive)
        sim.violation(`${name} has ended before item ${next}`);
    } catch (error) {
      scene.judgeError(name, error, process, signal);
    }
  }
}
