import { isMosaikError, MosaikError, type Timer } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { type EntryEdit, type Opened, writeEntries } from "@mosaik/store/internal";
import { inLine, type ParsedLine, RefusedLine, readLines } from "../../config/input.ts";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { withNode } from "../../network/join.ts";
import { notice, Printer } from "../../output/printer.ts";
import { connectToData } from "../data/data-nodes.ts";
import { parseLine } from "./lines.ts";
import { openCollection } from "./list.ts";

/**
 * An import writes batches of at most this many entries and characters. A longer line is written by
 * itself.
 */
const batchEntries = 256;
const batchLength = 64 * 1_024;
/** How long a line waits for more, in milliseconds. The input may be slow and endless, as that of `collections watch` is. */
const batchWaitMs = 1_000;

/** What has become of one batch. */
interface BatchOutcome {
  readonly written: number;
  /** False if the batch has certainly changed nothing. */
  readonly isTried: boolean;
  readonly failure?: { readonly error: unknown };
}

/**
 * Writes the entries from stdin, one per line in the format of `export`. For a list, they are
 * appended. It keeps as many batches under way as the link has room for.
 */
export async function importEntries(
  environment: Environment,
  name: string,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    let opened = await openCollection(session, name); // A wrong name is refused before any input arrives.
    if (environment.stdin.isTTY === true)
      notice(
        environment,
        options,
        "waiting for entries on standard input, one per line (Ctrl-D to end)",
      );
    let written = 0;
    let expired = 0;
    /** The last line of the batches that are complete, and of those that may have been written in part. */
    let doneUpTo = 0;
    let triedUpTo = 0;
    let failure: BatchOutcome["failure"];
    let underWay = 0;
    /** Resolves once the outcomes of all batches so far have been counted, in the order of their lines. */
    let counting = Promise.resolve();
    const failed = new AbortController();
    try {
      for await (const batch of batchesOf(environment, failed.signal, () => expired++)) {
        // A write would create the collection again, without its limit, if it has been dropped during a pause.
        if (underWay === 0) opened = await openCollection(session, name);
        if (failed.signal.aborted) break;
        const last = batch.at(-1)?.number ?? doneUpTo;
        underWay++;
        const writing = writeBatch(opened, batch, session.deadline).then((outcome) => {
          underWay--;
          if (outcome.failure !== undefined) failed.abort();
          return outcome;
        });
        counting = Promise.all([writing, counting]).then(([outcome]) => {
          written += outcome.written;
          failure ??= outcome.failure;
          if (failure === undefined) doneUpTo = last;
          else if (outcome.isTried) triedUpTo = last;
        });
        await Promise.race([writing, opened.client.at(opened).room()]);
      }
      await counting;
    } catch (error) {
      // The failure of a batch concerns earlier lines, and may be what has ended the input.
      await counting;
      failure ??= { error };
    }
    if (failure !== undefined) {
      const { error } = failure;
      const done = progressText(written, doneUpTo, triedUpTo);
      if (error instanceof RefusedLine) throw error.after(done);
      if (written > 0) notice(environment, options, done);
      throw error;
    }
    const text = `${entriesText(written)} written${expired > 0 ? `, ${expired} had expired` : ""}`;
    printer.one({ collection: name, entries: written, expired }, () => [[{ text }]]);
  });
}

/** Writes the entries of a batch. It never rejects. */
async function writeBatch(
  opened: Opened,
  batch: readonly ParsedLine<EntryEdit>[],
  signal: AbortSignal | undefined,
): Promise<BatchOutcome> {
  const entries = batch.map(({ value }) =>
    opened.kind === "list" ? { ...value, key: undefined } : value,
  );
  let refusal: unknown;
  const onFailure = (index: number, error: unknown): void => {
    refusal = inLine((batch[index] ?? batch.at(-1))?.number ?? 0, error);
  };
  try {
    return { written: await writeEntries(opened, entries, { signal, onFailure }), isTried: true };
  } catch (error) {
    if (!isMosaikError(error))
      return {
        written: 0,
        isTried: signal?.aborted === true,
        failure: { error: refusal ?? error },
      };
    const written = Number(error.data["written"] ?? 0);
    // The batch has another code than its failed write if it is no longer safe to repeat.
    if (refusal instanceof MosaikError && refusal.code !== error.code)
      refusal = new RefusedLine(error.code, refusal.message, { cause: error });
    const isTried = written > 0 || error.code !== "TOO_LARGE";
    return { written, isTried, failure: { error: refusal ?? error } };
  }
}

/** Says how far a failed import has come, so that it can be continued. */
function progressText(written: number, doneUpTo: number, triedUpTo: number): string {
  const count = `${entriesText(written)} written`;
  if (triedUpTo > doneUpTo)
    return `${count}; lines ${doneUpTo + 1} to ${triedUpTo} may be written in part, and no later ones`;
  return written === 0 ? "nothing was written" : `${count}, up to line ${doneUpTo}`;
}

function entriesText(count: number): string {
  return `${count} ${count === 1 ? "entry" : "entries"}`;
}

/** Yields each batch when it is full, or when its first line has waited for {@link batchWaitMs}. */
async function* batchesOf(
  environment: Environment,
  stopped: AbortSignal,
  expired: () => void,
): AsyncGenerator<ParsedLine<EntryEdit>[]> {
  const ended = new AbortController();
  const signal = AbortSignal.any([environment.signal, stopped, ended.signal]);
  const parse = (text: string) => ({ entry: parseLine(text, Date.now()), length: text.length });
  const lines = readLines({ ...environment, signal }, parse);
  let batch: ParsedLine<EntryEdit>[] = [];
  let total = 0;
  let timer: Timer | undefined;
  let due = Promise.withResolvers<undefined>();
  const take = (): ParsedLine<EntryEdit>[] => {
    const full = batch;
    [batch, total, due] = [[], 0, Promise.withResolvers()];
    timer?.cancel();
    return full;
  };
  try {
    for (;;) {
      const reading = lines.next();
      if (batch.length > 0 && (await Promise.race([reading, due.promise])) === undefined)
        yield take();
      const { done, value: line } = await reading;
      if (done) break;
      const { entry, length } = line.value;
      if (entry === undefined) {
        expired();
        continue;
      }
      if (batch.length === batchEntries || (batch.length > 0 && total + length > batchLength))
        yield take();
      if (batch.length === 0) timer = systemClock.after(batchWaitMs, () => due.resolve(undefined));
      batch.push({ number: line.number, value: entry });
      total += length;
    }
    if (batch.length > 0) yield take();
  } finally {
    timer?.cancel();
    ended.abort(); // A read may still be waiting for input, and would hold up the return.
    await lines.return(undefined);
  }
}
