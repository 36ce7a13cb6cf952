import { expect, inject, it } from "vitest";
import { z } from "zod";
import { type CollectionChange, defineMap, type MapEvent, type MapView } from "../src/index.ts";
import { inCluster, type Opening } from "./cluster.ts";
import { range } from "./scenarios/play.ts";

const Counts = defineMap("counts", {
  durability: "memory",
  key: z.number(),
  schema: z.number(),
  updates: { add: (count = 0, by: number) => count + by },
});
const often: Opening = { tuning: { snapshotEntries: 8, snapshotTrailing: 2 } };

type Told = CollectionChange<MapView<number, number>, MapEvent<number, number>>;

/** Rebuilds a map from the events of a watch, and checks that each one arrives once and in order. */
class Copy {
  map = new Map<number, number>();
  version = 0;
  resyncs = 0;

  take(told: Told): void {
    expect(told.version).toBeGreaterThan(this.version);
    this.version = told.version;
    if (told.kind === "resync") {
      this.resyncs++;
      this.map = new Map(told.view);
    } else for (const change of told.changes) this.#executeOperations(change);
  }

  #executeOperations(change: MapEvent<number, number>): void {
    if (change.kind === "cleared") this.map.clear();
    else {
      expect(this.map.get(change.key)).toBe(change.previous);
      if (change.kind === "set") this.map.set(change.key, change.value);
      else this.map.delete(change.key);
    }
  }
}

it.each(range(1, 6).slice(0, inject("casesMax")))(
  "with restarts, members have equal states, and watches are ordered, complete and resumable (seed %d)",
  (seed) =>
    inCluster(
      async (cluster) => {
        const random = cluster.world.random("churn");
        const draw = (below: number): number => Math.floor(random.next() * below);
        const writers = [await cluster.writer(Counts, often)];
        await cluster.online(...writers);
        writers.push(await cluster.writer(Counts, often), await cluster.writer(Counts, often));
        await cluster.online(...writers);
        const copy = new Copy();
        const ending = new AbortController();
        const watched = writers[1];
        const following = (async () => {
          while (!ending.signal.aborted) {
            let left = 1 + draw(9);
            const options = { after: copy.version, signal: ending.signal };
            for await (const told of watched?.watch(options) ?? []) {
              copy.take(told as Told);
              if (--left === 0) break; // and resume
            }
          }
        })();
        const late = [];
        for (const round of range(1, 60)) {
          const writer = writers[draw(writers.length)];
          const key = draw(12);
          if (draw(20) === 0) await writer?.clear();
          else if (draw(3) === 0) await writer?.remove(key);
          else await writer?.update(key, "add", round);
          if (round % 20 === 0) {
            const joining = [cluster.reader(Counts, often), cluster.reader(Counts, often)];
            late.push(...(await Promise.all(joining)));
          }
          if (round === 45) await late.shift()?.close();
        }
        const outcome = await writers[0]?.set(99, 1);
        const version = outcome?.version ?? 0;
        const all = [...writers, ...late];
        await cluster.reach(version, ...all);
        expect(new Set(all.map(({ hash }) => hash)).size).toBe(1);
        await cluster.until(() => copy.version === version);
        ending.abort();
        await following;
        expect(copy.map).toEqual(new Map(writers[0] ?? []));
      },
      { seed },
    ),
);

it("a watch has all writes that were made at once and share a version", () =>
  inCluster(async (cluster) => {
    const writers = [await cluster.writer(Counts), await cluster.writer(Counts)];
    await cluster.online(...writers);
    const [one, two] = writers;
    const copy = new Copy();
    const outcomes = await Promise.all(
      range(1, 50).map((n) => (n % 2 ? one : two)?.update(n % 7, "add", n)),
    );
    const versions = outcomes.map((outcome) => outcome?.version ?? 0);
    expect(new Set(versions).size).toBe(4);
    const last = Math.max(...versions);
    for await (const told of two?.watch({ after: 0 }) ?? []) {
      copy.take(told);
      if (copy.version === last) break;
    }
    expect(copy.resyncs).toBe(0);
    expect(copy.map).toEqual(new Map(one ?? []));
  }));

it("a watch from before a snapshot gets a resync with the state", () =>
  inCluster(async (cluster) => {
    const writer = await cluster.writer(Counts, often);
    await cluster.online(writer);
    let version = 0;
    for (const n of range(1, 40)) ({ version } = await writer.set(n, n));
    const reader = await cluster.reader(Counts, often);
    await cluster.reach(version, reader);
    const copy = new Copy();
    for await (const told of reader.watch({ after: 0 })) {
      copy.take(told);
      if (copy.version === version) break;
    }
    expect(copy.resyncs).toBe(1);
    expect(copy.map).toEqual(new Map(range(1, 40).map((n) => [n, n])));
  }));

it.each(["the same", "another"])(
  "a reader of a map in memory outlives its writer, and follows the next one on %s node",
  (identity) =>
    inCluster(async (cluster) => {
      await cluster.node(); // a node of the network that has no part in the map
      const node = await cluster.node();
      const writer = await cluster.writer(Counts, {}, node);
      await writer.set(1, 1);
      const reader = await cluster.reader(Counts);
      await cluster.online(reader);
      const told = reader.watch()[Symbol.asyncIterator]().next();
      const secretKey = cluster.keyOf(node);
      await node.close();
      expect([...reader]).toEqual([[1, 1]]); // until there is another state

      const next = await cluster.node(identity === "the same" ? { secretKey } : {});
      const restarted = await cluster.writer(Counts, {}, next);
      await cluster.within(20_000, restarted.set(2, 2));
      await cluster.until(() => reader.get(2) === 2, 20_000);
      expect([...reader]).toEqual([[2, 2]]);
      const { value } = await cluster.within(1_000, told);
      expect(value?.kind === "resync" && [...value.view]).toEqual([[2, 2]]);
    }),
);
