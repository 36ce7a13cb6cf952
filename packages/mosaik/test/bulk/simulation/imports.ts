import type { Process } from "@mosaik/simulator";
import { defineEventLog, defineMap, defineQueue, type Node } from "../../../src/index.ts";
import { drawItems, type Item, itemOf, itemSchema, keyOf } from "./items.ts";
import type { Shape, WriteKind } from "./plan.ts";
import type { Scene } from "./scene.ts";
import { checkImport, type Import, type WriteCall } from "./write-model.ts";

/** A collection that takes items. Its writes return the offsets if it is a log. */
interface Target {
  writeMany(items: readonly Item[], signal: AbortSignal): Promise<number[] | undefined>;
  write(item: Item, signal?: AbortSignal): Promise<number[] | undefined>;
  read(): AsyncIterable<Item | undefined>;
}

/** No part of a series with small items is larger than this. */
const partBytesMax = 256 * 1_024;

/** The bulk writes of a run. Each has a collection of its own, which is read when all trouble is over. */
export class Imports {
  readonly #scene: Scene;
  readonly #imports: Import[] = [];
  #opened = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Opens a new collection, and returns the function that fills it. */
  async prepare(
    process: Process,
    kind: WriteKind,
    shape: Shape,
  ): Promise<(signal: AbortSignal) => Promise<void>> {
    const scene = this.#scene;
    const { sim, plan, dice } = scene;
    const name = `${kind.toLowerCase()}-${++this.#opened}`;
    const target = await scene.insist(() => openTarget(process.node, name, kind));
    const items = drawItems(dice, name, shape, plan.bytes);
    return async (signal) => {
      const calls: WriteCall[] = [];
      const startedAt = sim.now;
      const track = async (count: number, writing: Promise<number[] | undefined>) => {
        const first = calls.at(-1)?.end ?? 0;
        const call: WriteCall = { first, end: first + count, ending: { state: "open" } };
        calls.push(call);
        try {
          const offsets = await writing;
          if (process.isAlive) call.ending = { state: "done", offsets };
          if (count > 1 && shape !== "mixed")
            scene.countIfOverlapped("overlappedSeries", startedAt, plan.bytes / partBytesMax);
        } catch (error) {
          if (process.isAlive) call.ending = { state: "failed", error };
          if (count > 1) sim.trace(`${name} fails: ${error}`);
          scene.judgeError(name, error, process, signal);
        }
      };
      this.#imports.push({ name, kind, calls });
      const writes =
        kind === "append"
          ? items.map((item) => track(1, target.write(item, signal)))
          : [track(items.length, target.writeMany(items, signal))];
      // This write waits for none of the others, and must neither overtake them nor share their abort.
      const last = target.write(itemOf(name, items.length, 100));
      last.catch((error: unknown) => scene.judgeError(`the write behind ${name}`, error, process));
      await Promise.all([...writes, track(1, last)]);
    };
  }

  /** Reads every collection, and reports what contradicts its calls. */
  async audit(node: Node): Promise<void> {
    const { sim } = this.#scene;
    for (const one of this.#imports) {
      const stored: number[] = [];
      for await (const item of (await openTarget(node, one.name, one.kind)).read()) {
        if (item?.source === one.name) stored.push(item.number);
        else sim.violation(`${one.name} has a damaged item after ${stored.length} others`);
      }
      sim.count("importedItems", stored.length);
      for (const text of checkImport(one, stored, (what) => sim.count(what))) sim.violation(text);
    }
  }
}

async function openTarget(node: Node, name: string, kind: WriteKind): Promise<Target> {
  const nothing = (): undefined => undefined;
  const wrap = (items: readonly Item[]) => items.map((value) => ({ value }));
  switch (kind) {
    case "setMany": {
      const map = await node.open(defineMap(name, { schema: itemSchema }));
      const entryOf = (item: Item) => [keyOf(item.number), item] as const;
      return {
        writeMany: (items, signal) => map.setMany(items.map(entryOf), { signal }).then(nothing),
        write: (item, signal) => map.set(...entryOf(item), { signal }).then(nothing),
        read: () => map.values(),
      };
    }
    case "addMany": {
      const queue = await node.open(defineQueue(name, { schema: itemSchema }));
      return {
        writeMany: (items, signal) => queue.addMany(wrap(items), { signal }).then(nothing),
        write: (item, signal) => queue.add(item, { signal }).then(nothing),
        read: () => valuesOf(queue.jobs("waiting")),
      };
    }
    case "append":
    case "appendMany": {
      const log = await node.open(defineEventLog(name, { schema: itemSchema }));
      return {
        writeMany: async (items, signal) =>
          (await log.appendMany(wrap(items), { signal })).map(({ offset }) => offset),
        write: async (item, signal) => [(await log.append(item, { signal })).offset],
        read: () => valuesOf(log.read({ follow: false })),
      };
    }
  }
}

async function* valuesOf<Value>(
  all: AsyncIterable<{ readonly value: Value }>,
): AsyncIterable<Value> {
  for await (const { value } of all) yield value;
}
