import { isMosaikError, type Node } from "mosaik";
import { z } from "zod";
import { Answers, answerKey, Chunks } from "./definitions.ts";

/** The run and the index of a chunk, such as `812-3`. */
export const Position = z.string().regex(/^\d+-\d+$/);

export type Outcome = "completed" | "stopped" | "failed" | "gone";

export type AnswerEvent =
  | { kind: "start"; position: string }
  | { kind: "text"; position: string; text: string }
  | { kind: "end"; outcome: Outcome };

/** Yields the events of an answer that follow the position `after`, until it ends or `signal` aborts. */
export async function* readAnswer(
  node: Node,
  id: string,
  { after = "0-0", signal }: { after?: string | undefined; signal: AbortSignal | undefined },
): AsyncGenerator<AnswerEvent, void> {
  const [answers, chunks] = await Promise.all([node.open(Answers), node.open(Chunks)]);
  const job = await answers.get(id);
  if (job === undefined) {
    yield { kind: "end", outcome: "gone" };
    return;
  }

  let [lastRun = 0, lastIndex = 0] = after.split("-").map(Number);
  function* ifNew([, run, index]: [string, number, number], text: string): Generator<AnswerEvent> {
    if (run < lastRun || (run === lastRun && index <= lastIndex)) return;
    [lastRun, lastIndex] = [run, index];
    const position = `${run}-${index}`;
    yield index === 0 ? { kind: "start", position } : { kind: "text", position, text };
  }

  const watch = chunks.watch({ prefix: [answerKey(job)], after: 0, signal });
  const ended = outcomeOf(answers.waitFor(id, { signal }));
  const stopWatching = () => watch.return();
  ended.then(stopWatching, stopWatching);

  for await (const event of watch) {
    if (event.kind === "resync") {
      for (const [key, text] of event.view) yield* ifNew(key, text);
    } else {
      for (const change of event.changes) {
        if (change.kind === "set") yield* ifNew(change.key, change.value);
      }
    }
  }
  if (signal?.aborted) return;

  // The end of the job may have overtaken its last chunks.
  const outcome = await ended;
  for await (const [key, text] of chunks.entries({ prefix: [answerKey(job)] }))
    yield* ifNew(key, text);
  yield { kind: "end", outcome };
}

async function outcomeOf(result: Promise<unknown>): Promise<Outcome> {
  try {
    await result;
    return "completed";
  } catch (error) {
    if (isMosaikError(error, "JOB_CANCELLED")) return "stopped";
    if (isMosaikError(error, "JOB_FAILED")) return "failed";
    if (isMosaikError(error, "NOT_FOUND")) return "gone";
    throw error;
  }
}
