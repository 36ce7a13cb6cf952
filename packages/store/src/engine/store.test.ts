import { seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { memoryEngine } from "./engine.ts";
import { Store } from "./store.ts";
import { WritableTable } from "./tables.ts";

test("a rollback restores the entries, the indexes and the inventory, whatever the write has done", () => {
  const random = seededRandom(1);
  const upTo = (most: number) => randomInteger(random, 0, most);
  const someBounds = () => [{}, { "limit.entries": 2, "limit.whenFull": 0 }][upTo(2)];
  const engine = memoryEngine();
  const store = new Store(engine);
  const state = () => ({
    ...store.inventory.capture(),
    records: [...engine.scan({})],
    sizes: { ...store.inventory.totals },
    chores: [store.nextExpiry, store.hasUntidyCache],
    logged: store.log.latest,
  });
  const change = (version: number): unknown => {
    const ref = { name: `${upTo(1)}`, kind: "map", codec: "bytes", bounds: someBounds() };
    const table = new WritableTable(store, ref, version, 0);
    switch (upTo(11)) {
      case 0:
        return table.clear();
      case 1:
        return store.drop(store.create(ref), version);
      case 2:
        return store.evictOldest(store.create(ref), { version, now: 0, sparesOwn: false });
      case 3:
        return table.delete(`${upTo(4)}`);
      case 4:
        return store.setBounds(store.create(ref), {
          bounds: someBounds() ?? {},
          configured: ["limit.entries"],
        });
      default:
        return table.put(`${upTo(4)}`, random.bytes(upTo(3)), upTo(3));
    }
  };
  for (let version = 1; version <= 300; version++) {
    const before = state();
    for (let left = upTo(8); left > 0; left--) change(version);
    store.rollback();
    expect(state()).toEqual(before);
    change(version);
    store.commit();
    store.collectGarbage(2);
  }
});
