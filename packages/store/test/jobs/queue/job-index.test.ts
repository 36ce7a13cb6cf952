import fc from "fast-check";
import { expect, it } from "vitest";
import { memoryEngine } from "../../../src/engine/engine.ts";
import { Store } from "../../../src/engine/store.ts";
import { counterKey, type Key } from "../../../src/engine/table.ts";
import { WritableTable } from "../../../src/engine/tables.ts";
import {
  JobIndex,
  readIndexBackwards,
} from "../../../src/jobs/queue/operations/records/job-index.ts";
import { numbers } from "../setup.ts";

/** The ids have different lengths, so a page holds a few keys, and some keys are larger than a page. */
function keyOf(rank: number, order: number): Key {
  return `w${counterKey(rank)}${counterKey(order)}${"i".repeat(order === 17 ? 600 : 4 * order)}`;
}

const anyKey = fc
  .tuple(fc.constantFrom(254, 255, 256), fc.nat(30))
  .map(([rank, order]) => keyOf(rank, order));
const anyWrite = fc.record({
  toggled: fc.array(anyKey, { maxLength: 80, size: "max" }),
  start: anyKey,
  limit: fc.nat(20),
});

it("an index reads like a sorted set, whatever is added and removed together", () => {
  fc.assert(
    fc.property(fc.array(anyWrite), (writes) => {
      const table = new WritableTable(new Store(memoryEngine()), numbers(), 1, 0);
      const index = new JobIndex(table);
      const model = new Set<Key>();
      for (const { toggled, start, limit } of writes) {
        for (const key of toggled) {
          if (model.delete(key)) index.remove(key);
          else {
            model.add(key);
            index.add(key);
          }
        }
        const sorted = [...model].sort();
        expect(index.read({}, 100)).toEqual(sorted);
        expect(index.read({ start }, limit)).toEqual(
          sorted.filter((key) => key >= start).slice(0, limit),
        );
        expect(readIndexBackwards(table, { start: "w", end: start }, limit)).toEqual(
          sorted
            .filter((key) => key < start)
            .reverse()
            .slice(0, limit),
        );
      }
      for (const key of model) index.remove(key);
      index.store();
      expect(table.count()).toBe(0);
    }),
  );
});
