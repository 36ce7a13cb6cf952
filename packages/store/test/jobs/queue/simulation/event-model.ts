// What `worker.events()` promises, stated over the journal of a seed.
import { isMosaikError } from "@mosaik/primitives";
import type { Journal } from "./journal.ts";

/** Every start has one end, and `completed` is said of exactly the runs whose results are stored, as far as a worker can know. */
export function* checkEvents(journal: Journal): Generator<string> {
  for (const worker of journal.workers) {
    const tokens = new Set(
      journal.runs.filter((run) => run.worker === worker).map((run) => run.token),
    );
    const ofRuns = worker.events.filter((event) => "id" in event);
    for (const [id, events] of Map.groupBy(ofRuns, (event) => event.id)) {
      let open = 0;
      for (const { kind } of events) {
        open += kind === "started" ? 1 : -1;
        if (open < 0) yield `a run of "${id}" has ended twice, or without a start`;
      }
      const stored = journal.steps.filter(
        (step) => step.id === id && tokens.has(step.after?.result?.token ?? 0),
      ).length;
      const completed = events.filter(({ kind }) => kind === "completed").length;
      if (completed > stored)
        yield `a worker said that "${id}" was completed, but its result was not stored`;
      if (!worker.hasEventsEnded || worker.killedMs !== undefined) continue;
      if (open > 0) yield `a worker has closed without an event for the end of a run of "${id}"`;
      const unknown = events.filter(
        (event) => event.kind === "aborted" && isMosaikError(event.reason, "UNKNOWN_OUTCOME"),
      ).length;
      if (completed + unknown < stored)
        yield `a worker has denied that its result of "${id}" was stored`;
    }
  }
}
