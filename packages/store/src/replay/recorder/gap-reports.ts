import type { PeerId } from "@mosaik/primitives";
import { detached } from "@mosaik/primitives/internal";
import type { RecordOptions } from "@mosaik/streams";
import { defineProblem, type ProblemReporter, type ServiceContext } from "@mosaik/transport";
import { whileRecent } from "@mosaik/transport/internal";
import type { RecorderNames } from "./round-writer.ts";

export const ItemsMissing = defineProblem<RecorderNames>("recorder.items-missing", {
  severity: "warning",
  title: ({ stream, log }) => `The log ${log} lacks items of ${stream}`,
  remedy:
    "run a second recorder, or let the producers keep more with recent and lag; " +
    "pass onGap to record() if the program handles such losses itself",
});

/** Tells a recorder's `onGap` of the items that its log will never have. Without one, it tells the operator. */
export class GapReports {
  readonly #context: ServiceContext;
  readonly #names: RecorderNames;
  readonly #onGap: RecordOptions["onGap"];
  readonly #problems: ProblemReporter;
  /** The missing items since the problem began. The problem outlasts the recorder. */
  #recentItems = 0;

  constructor(context: ServiceContext, names: RecorderNames, onGap: RecordOptions["onGap"]) {
    this.#context = context;
    this.#names = names;
    this.#onGap = onGap;
    this.#problems = context.diagnostics.problems();
  }

  /** @param missing - How many of these items the log has counted. */
  report(producer: PeerId, count: number | undefined, missing = 0): void {
    const { log } = this.#context;
    const [onGap, gap] = [this.#onGap, { producer, count }];
    if (onGap !== undefined) {
      detached(async () => onGap(gap)).catch((error: unknown) =>
        log.error("onGap of a recorder threw an error", { ...this.#names, error }),
      );
    } else if (missing > 0) this.#raiseProblem(producer, missing);
    else log.warn("items of a stream are missing in its recording", { ...this.#names, ...gap });
  }

  #raiseProblem(producer: PeerId, missing: number): void {
    const items = (this.#problems.has(ItemsMissing) ? this.#recentItems : 0) + missing;
    this.#recentItems = items;
    const { stream, log } = this.#names;
    const message = `the recording of "${stream}" in "${log}" has recently lost ${items} ${items === 1 ? "item" : "items"}`;
    this.#problems.set(ItemsMissing, this.#names, message, { producer }, whileRecent);
  }
}
