import { seededRandom } from "@mosaik/primitives";
import { expect, inject, test } from "vitest";
import { z } from "zod";
import { defineCell, defineMap, defineOnce, defineSet } from "../../src/index.ts";
import { all, withClients } from "../clients.ts";
import type { Client, Cluster } from "../cluster.ts";

/**
 * The model counts time in rounds. A round lasts long enough for all its requests, and a TTL ends half a round before
 * the start of a later round, so the model never has to know the exact moment of a request.
 */
const roundMs = 1_000;
const rounds = 12;
const stepsPerRound = 8;

/** A plain map with TTLs, and the random choices of a run. */
class Model {
  readonly entries = new Map<string, { value: number; goneInRound: number }>();
  round = 0;
  readonly #random;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  pick<Item>(...items: Item[]): Item {
    return items[Math.floor(this.#random.next() * items.length)] as Item;
  }

  key(): string {
    return this.pick("", "a", "ab", "b", "\uFEFFa", "\ud83d");
  }

  ttlMs(): number | undefined {
    return this.pick(undefined, 0.5 * roundMs, 2.5 * roundMs);
  }

  get(key: string): number | undefined {
    return this.entries.get(key)?.value;
  }

  put(key: string, value: number, ttlMs: number | "keep" | undefined): void {
    const goneInRound =
      ttlMs === "keep"
        ? (this.entries.get(key)?.goneInRound ?? Infinity)
        : this.round + Math.ceil((ttlMs ?? Infinity) / roundMs);
    this.entries.set(key, { value, goneInRound });
  }

  add(key: string, value: number, ttlMs: number | undefined): boolean {
    const isNew = !this.entries.has(key);
    if (isNew) this.put(key, value, ttlMs);
    return isNew;
  }

  swap(key: string, expected?: number, next?: number, ttlMs?: number): boolean {
    if (this.get(key) !== expected) return false;
    if (next === undefined) this.entries.delete(key);
    else this.put(key, next, ttlMs ?? "keep");
    return true;
  }

  increment(key: string, by: number, ttlMs: number | undefined): number {
    const result = (this.get(key) ?? 0) + by;
    this.put(key, result, this.entries.has(key) ? "keep" : ttlMs);
    return result;
  }

  expire(key: string, ttlMs: number | undefined): boolean {
    const value = this.get(key);
    if (value !== undefined) this.put(key, value, ttlMs);
    return value !== undefined;
  }

  expectTtl(key: string, ttlMs: number | undefined): void {
    const gone = this.entries.get(key)?.goneInRound;
    expect(ttlMs && this.round + Math.ceil(ttlMs / roundMs)).toBe(gone);
  }

  sorted(): [string, number][] {
    return [...this.entries.keys()].sort().map((key) => [key, this.get(key) ?? 0]);
  }

  /** Runs random steps, and compares the whole content at the start and the end of each round. */
  async run(cluster: Cluster, steps: (() => Promise<void>)[], compare: () => Promise<void>) {
    for (; this.round < rounds; this.round++) {
      const over = cluster.sleep(roundMs);
      for (const [key, { goneInRound }] of this.entries) {
        if (goneInRound <= this.round) this.entries.delete(key);
      }
      await compare();
      for (let step = 0; step < stepsPerRound; step++) await this.pick(...steps)();
      await compare();
      await over;
    }
  }
}

/** Runs a test of a kind with several seeds. */
function check(
  name: string,
  run: (model: Model, a: Client, b: Client, cluster: Cluster) => Promise<void>,
) {
  test.each([1, 2, 3].slice(0, inject("seedsMax")))(`${name} (seed %i)`, { tags: "slow" }, (seed) =>
    withClients((a, b, cluster) => run(new Model(seed), a, b, cluster), seed),
  );
}

check("a map and its replica behave like a plain map with TTLs", async (model, a, b, cluster) => {
  const Numbers = defineMap("numbers", { schema: z.number() });
  const [map, other] = [await a.open(Numbers), await b.open(Numbers)];
  using copy = await other.replica();
  const value = () => model.pick(1, 2);
  const steps = [
    async () => {
      const [key, next, ttlMs] = [model.key(), value(), model.ttlMs()];
      await map.set(key, next, { ttlMs });
      model.put(key, next, ttlMs);
    },
    async () => {
      const entries = [model.key(), model.key()].map((key) => [key, value()] as const);
      await map.setMany(entries, { keepTtl: true });
      for (const [key, next] of entries) model.put(key, next, "keep");
    },
    async () => {
      const [key, next, ttlMs] = [model.key(), value(), model.ttlMs()];
      expect(await map.setIfAbsent(key, next, { ttlMs })).toBe(model.add(key, next, ttlMs));
    },
    async () => {
      const [key, ttlMs] = [model.key(), model.ttlMs()];
      const [expected, next] = [model.pick(model.get(key), 1, undefined), model.pick(2, undefined)];
      const isSwapped = await map.compareAndSet(key, expected, next, { ttlMs });
      expect(isSwapped).toBe(model.swap(key, expected, next, ttlMs));
    },
    async () => {
      const [key, ttlMs] = [model.key(), model.ttlMs()];
      expect(await map.increment(key, -1, { ttlMs })).toBe(model.increment(key, -1, ttlMs));
    },
    async () => {
      const [key, ttlMs] = [model.key(), model.ttlMs()];
      expect(await map.expire(key, ttlMs)).toBe(model.expire(key, ttlMs));
    },
    async () => {
      const [key, ...keys] = [model.key(), model.key(), model.key()];
      expect(await map.delete(key)).toBe(model.entries.delete(key));
      const deleted = keys.filter((one) => model.entries.delete(one));
      expect(await map.deleteMany(keys)).toBe(deleted.length);
      if (deleted.length > 0) return;
      await map.clear();
      model.entries.clear();
    },
    async () => {
      const [key, second] = [model.key(), model.key()];
      expect(await other.getMany([key, second])).toEqual([model.get(key), model.get(second)]);
      expect(await other.has(key)).toBe(model.entries.has(key));
      model.expectTtl(key, await other.ttl(key));
    },
  ];
  await model.run(cluster, steps, async () => {
    expect(await all(other)).toEqual(model.sorted());
    expect([await other.size(), copy.size]).toEqual([model.entries.size, model.entries.size]);
    expect([...copy]).toEqual(model.sorted());
    const range = { prefix: model.pick("", "a"), end: model.key(), reverse: true, limit: 2 };
    const inRange = model
      .sorted()
      .filter(([key]) => key.startsWith(range.prefix) && key < range.end);
    const expected = inRange.reverse().slice(0, 2);
    expect([await all(other.entries(range)), [...copy.entries(range)]]).toEqual([
      expected,
      expected,
    ]);
  });
});

check("a set and its replica behave like a plain set with TTLs", async (model, a, b, cluster) => {
  const Words = defineSet("words", { schema: z.string() });
  const [set, other] = [await a.open(Words), await b.open(Words)];
  using copy = await other.replica();
  const steps = [
    async () => {
      const [key, ttlMs] = [model.key(), model.ttlMs()];
      expect(await set.add(key, { ttlMs })).toBe(model.add(key, 0, ttlMs));
    },
    async () => {
      const [keys, ttlMs] = [[model.key(), model.key()], model.ttlMs()];
      const added = keys.filter((key) => model.add(key, 0, ttlMs));
      expect(await set.addMany(keys, { ttlMs })).toBe(added.length);
    },
    async () => {
      const [key, second] = [model.key(), model.key()];
      expect(await set.delete(key)).toBe(model.entries.delete(key));
      expect(await set.deleteMany([second])).toBe(Number(model.entries.delete(second)));
    },
    async () => {
      const [key, ttlMs] = [model.key(), model.ttlMs()];
      model.expectTtl(key, await other.ttl(key));
      expect(await set.expire(key, ttlMs)).toBe(model.expire(key, ttlMs));
    },
  ];
  await model.run(cluster, steps, async () => {
    const [members, key] = [[...model.entries.keys()].sort(), model.key()];
    expect([await all(other), [...copy]]).toEqual([members, members]);
    expect([await other.size(), copy.size]).toEqual([members.length, members.length]);
    expect([await other.has(key), copy.has(key)]).toEqual(Array(2).fill(members.includes(key)));
  });
});

check(
  "a cell and a write-once value behave like variables with TTLs",
  async (model, a, b, cluster) => {
    const Cell = defineCell("cell", { schema: z.number() });
    const Once = defineOnce("once", { schema: z.number() });
    const [cell, once] = [await a.open(Cell), await a.open(Once)];
    using cellCopy = await (await b.open(Cell)).replica();
    using onceCopy = await (await b.open(Once)).replica();
    const steps = [
      async () => {
        const ttlMs = model.ttlMs();
        await cell.set(1, { ttlMs });
        model.put("cell", 1, ttlMs);
      },
      async () => {
        const [expected, ttlMs] = [model.pick(1, undefined), model.ttlMs()];
        const isSwapped = await cell.compareAndSet(expected, 2, { ttlMs });
        expect(isSwapped).toBe(model.swap("cell", expected, 2, ttlMs));
      },
      async () => {
        const ttlMs = model.ttlMs();
        expect(await cell.increment(1, { ttlMs })).toBe(model.increment("cell", 1, ttlMs));
      },
      async () => {
        const ttlMs = model.ttlMs();
        expect(await cell.expire(ttlMs)).toBe(model.expire("cell", ttlMs));
      },
      async () => expect(await cell.delete()).toBe(model.entries.delete("cell")),
      async () => {
        const ttlMs = 2.5 * roundMs;
        expect(await once.setIfAbsent(model.round, { ttlMs })).toBe(
          model.add("once", model.round, ttlMs),
        );
      },
    ];
    await model.run(cluster, steps, async () => {
      const expected = [model.get("cell"), model.get("once")];
      expect([await cell.get(), await once.get()]).toEqual(expected);
      expect([cellCopy.get(), onceCopy.get()]).toEqual(expected);
      model.expectTtl("cell", await cell.ttl());
      model.expectTtl("once", await once.ttl());
    });
  },
);
