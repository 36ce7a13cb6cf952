import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

function hasRefusedItems({ feeds }: Plan): boolean {
  return feeds.some(({ refusedShare }) => refusedShare > 0);
}

/** Whether recorders join during several outages, and cannot get the earlier items of some feed. */
function hasLatecomersWithGaps({ feeds, episodes }: Plan): boolean {
  const joins = episodes.filter(({ outage, latecomer }) => outage && latecomer !== undefined);
  return joins.length > 1 && feeds.some((feed) => feed.isRestricted && !feed.options.recent);
}

/** Bugs that the model of recordings must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unasked-skip",
    bug: "a recorder skips the items that it lacks, without asking the others",
    patches: [{ from: "othersLack(mark, others, sequence, now);", to: "true;" }],
    violation: /has skipped item \d+ of .* had at/,
    needs: hasLatecomersWithGaps,
    seed: 10,
  },
  {
    name: "lost-missing-count",
    bug: "an event does not count the items that were skipped before it",
    patches: [{ from: "const missingBefore = mark.missing;", to: "const missingBefore = 0;" }],
    violation: /counts 0 missing items, but the log lacks/,
    needs: hasRefusedItems,
    seed: 1,
  },
  {
    name: "early-missing-total",
    bug: "the total of missing items includes those before the first recorded item of a run",
    patches: [
      {
        from: "addMissingItems(table, this.skipped.missing);",
        to: "addMissingItems(table, this.skipped.items);",
      },
    ],
    violation: /the total is \d+, but/,
    seed: 3,
  },
  {
    name: "sorted-round",
    bug: "a recorder sorts the items of a round by their producers",
    patches: [
      {
        from: "...this.#oldestSlices(bytesOfRun)]",
        to: "...this.#oldestSlices(bytesOfRun).sort((a, b) => a.run.name.localeCompare(b.run.name))]",
      },
    ],
    violation: /has overtaken .* which arrived first/,
    seed: 1,
  },
  {
    name: "repeated-round",
    bug: "a round that a recorder repeats after an unknown outcome is appended again",
    patches: [
      {
        from: "const skippedBefore = own?.round === number",
        to: "if (own?.round === number) write.mark.next = Math.min(write.mark.next, lacks[0].to); const skippedBefore = own?.round === number",
      },
    ],
    violation: /is recorded twice/,
    needs: ({ episodes }) => episodes.some(({ outage }) => outage === "long-silence"),
    seed: 1,
  },
];
