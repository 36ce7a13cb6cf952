import { describe, expect, it } from "vitest";
import { runStorageStory } from "./storage-story.ts";

describe("a stored history", () => {
  it("neither loses, alters nor brings back items, whatever crashes and restarts it goes through", async () => {
    const totals = { restarts: 0, tornWrites: 0, itemsChecked: 0, itemsErased: 0 };
    for (let seed = 1; seed <= 60; seed++) {
      const { faults, ...counts } = await runStorageStory(seed);
      expect({ seed, faults }).toEqual({ seed, faults: [] });
      for (const name of ["restarts", "tornWrites", "itemsChecked", "itemsErased"] as const) {
        totals[name] += counts[name];
      }
    }
    for (const total of Object.values(totals)) expect(total).toBeGreaterThan(20);
  }, 120_000);

  it("is reproducible from its seed", async () => {
    expect(await runStorageStory(7)).toEqual(await runStorageStory(7));
  });
});
