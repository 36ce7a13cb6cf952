import assert from "node:assert/strict";
import {
  defineCell,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineSet,
} from "mosaik";
import { z } from "zod";
import { range, Sample, sample } from "../samples.ts";
import { all, decadesMs, hourMs, type Place, type Subject, until } from "../subject.ts";

/** A value that is too large for a block of the engine, and so gets a row of its own. */
const large = "large value, ".repeat(10_000);
const entries = range(100, 200).map((n) => [`key-${n}`, sample(n)] as const);

async function open({ client, part }: Place) {
  const Cell = defineCell(`${part}.cell`, { schema: z.number() });
  const Once = defineOnce(`${part}.once`, { schema: z.string() });
  const schema = z.string();
  const key = z.tuple([z.string(), z.number()]);
  const [map, tuples, expiring, set, list, best, cell, once] = await Promise.all([
    client.open(defineMap(`${part}.map`, { schema: Sample })),
    client.open(defineMap(`${part}.tuples`, { key, schema, space: "events" })),
    client.open(defineMap(`${part}.expiring`, { schema })),
    client.open(defineSet(`${part}.set`, { schema })),
    client.open(defineList(`${part}.list`, { schema })),
    client.open(definePriorityQueue(`${part}.best`, { schema, keepHighest: 3 })),
    client.open(Cell),
    client.open(Once),
  ]);
  return { Cell, Once, map, tuples, expiring, set, list, best, cell, once };
}

export const collections: Subject<{ readonly expiresAtMs: number }> = {
  async write(place) {
    const { Cell, Once, map, tuples, expiring, set, list, best, cell } = await open(place);
    await map.setMany([...entries, ["deleted", sample(0)]]);
    await map.delete("deleted");
    await tuples.set(["bob", 2], "last");
    await tuples.set(["ann", 10], large);
    await tuples.set(["ann", -1.5], "first");
    await Promise.all(["eve", "ann", "ü"].map((member) => set.add(member)));
    await list.pushMany(["shifted", "one", "two", "three"]);
    await list.shift();
    for (const [key, priority] of Object.entries({ low: -5, middle: 1.5, top: 90, high: 7 }))
      await best.set(key, `value of ${key}`, { priority });
    await place.client.transaction(async (tx) => {
      await tx.open(Cell).set(41);
      await tx.open(Once).setIfAbsent("ann");
    });
    await cell.increment();
    await expiring.set("never", "stays");
    await expiring.set("soon", "goes", { ttlMs: hourMs });
    await expiring.set("late", "stays", { ttlMs: decadesMs });
    return { expiresAtMs: Date.now() + decadesMs };
  },

  async check(place) {
    const { map, tuples, expiring, set, list, best, cell, once } = await open(place);
    assert.deepEqual(await all(map.entries()), entries);
    assert.deepEqual(await all(tuples.entries()), [
      [["ann", -1.5], "first"],
      [["ann", 10], large],
      [["bob", 2], "last"],
    ]);
    assert.deepEqual(await all(set), ["ann", "eve", "ü"]);
    assert.deepEqual(await all(list), ["one", "two", "three"]);
    assert.deepEqual(
      (await all(best.entries())).map(({ key, value, priority }) => [key, value, priority]),
      [
        ["middle", "value of middle", 1.5],
        ["high", "value of high", 7],
        ["top", "value of top", 90],
      ],
    );
    assert.equal(await cell.get(), 42);
    assert.equal(await once.get(), "ann");
    assert.deepEqual(await expiring.getMany(["never", "late"]), ["stays", "stays"]);
    assert.equal(await expiring.ttl("never"), Number.POSITIVE_INFINITY);
  },

  async resume(place, { expiresAtMs }) {
    const { expiring, list } = await open(place);
    await until("an entry to expire", async () => !(await expiring.has("soon")));
    const movedMs = Date.now() + Number(await expiring.ttl("late")) - expiresAtMs;
    assert.ok(Math.abs(movedMs) < 60_000, `an expiry has moved by ${movedMs} ms`);
    await list.push("four");
    assert.deepEqual(await all(list), ["one", "two", "three", "four"]);
  },
};
