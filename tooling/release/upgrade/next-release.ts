import type { Patch } from "@mosaik/simulator/plant";

/** How the error for a counter that would leave its range begins in each release. The lengths differ on purpose. */
export const wordings = {
  present: "cannot increment:",
  next: "it is not possible to increment:",
} as const;

/** A made-up next release: the working tree, changed as real releases change it. `differences.ts` observes each change. */
export const next: { readonly name: string; readonly patches: readonly Patch[] } = {
  name: "next",
  patches: [
    // Every protocol has a new version, and still speaks the present version.
    {
      from: "const { version, oldest = version } = options;",
      to: "const [version, oldest] = [options.version + 1, options.version];",
    },
    // An error is reworded, which needs no new level.
    { from: wordings.present, to: wordings.next },
    { from: "export const latestLevel = 1;", to: "export const latestLevel = 2;" },
    // A rule changes: the jobs of a paused queue are no longer promoted.
    {
      from: "function promote(queue: QueueWrite, id: Key): boolean {",
      to: `function promote(queue: QueueWrite, id: Key): boolean {
        if (queue.context.level >= 2 && queue.mode === "paused") return false;`,
    },
    // A new operation puts a queue into a mode, or resumes it if it is in that mode already.
    {
      from: "...groupOperations,",
      to: `...groupOperations,
        {
          ...setQueueMode,
          name: "queue.toggle-mode",
          since: 2,
          run: (table, mode, context) =>
            setQueueMode.run(table, mode, context) || setQueueMode.run(table, "running", context),
        },`,
    },
  ],
};
