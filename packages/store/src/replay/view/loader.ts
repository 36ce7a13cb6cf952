import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { checkType, detached, sleep } from "@mosaik/primitives/internal";
import type { ProblemReporter } from "@mosaik/transport";
import type { KeyspaceClient } from "../../client/client.ts";
import { thrownMessage } from "../../client/thrown-message.ts";
import { type CheckpointHead, type StoredCheckpoint, ViewCheckpoints } from "./checkpoints.ts";
import { checkpointIntervalMs, conversionPollMs } from "./config.ts";
import { copyOf } from "./copies.ts";
import type { VersionedView } from "./define-view.ts";
import { Entries } from "./entries.ts";
import { isOutage, shownCode, ViewChanged, ViewWaiting } from "./problems.ts";
import { eventsLacked, isFurther, type ViewProgress } from "./progress.ts";
import {
  findLastingDifference,
  findOtherKeys,
  findOtherResult,
  readSampledEvents,
  type SampledEvent,
} from "./sample-check.ts";
import type { Sample } from "./samples.ts";
import type { CheckpointSaver } from "./saver.ts";

/** What a view continues from. */
export type StartingPoint<Value> =
  /** Its own entries, which are none if it is starting. */
  | { readonly kind: "own" }
  | {
      readonly kind: "checkpoint";
      readonly progress: ViewProgress;
      readonly entries: Entries<Value>;
      readonly samples: readonly Sample[];
    }
  /** Even the best checkpoint lacks events, which the view does not accept. */
  | { readonly kind: "incomplete"; readonly progress: ViewProgress; readonly first: number }
  /** The view must stop. The error quotes entries, so only `logged` may go into the log. */
  | { readonly kind: "refused"; readonly error: MosaikError; readonly logged: MosaikError };

/** The view that asks for a starting point. */
export interface LoadingView {
  readonly progress: ViewProgress;
  /** Whether it has given answers, on which its callers may rely. */
  readonly hasBeenReady: boolean;
}

/** One version along the chain of `previous`. */
interface ChainLink<Value> {
  readonly checkpoints: ViewCheckpoints<unknown>;
  /** Converts a value of that version to the current version. */
  readonly migrate: (value: unknown, key: string) => Value;
}

/** A checkpoint that a view could continue from. `link` is absent if it is of the view's own version. */
interface Candidate<Value> {
  readonly head: CheckpointHead;
  readonly first: number;
  readonly link?: ChainLink<Value>;
}

/** An attempt ends without a starting point if a chunk was `missing`, or if it has to `wait` for another node. */
type Attempt<Value> =
  | StartingPoint<Value>
  | { readonly kind: "missing" }
  | { readonly kind: "wait" };

/**
 * Chooses the checkpoint that a view continues from, checks it against the view's code, and loads it.
 *
 * Nodes that converted a checkpoint of an earlier version at different offsets would disagree for good. So a view only
 * ever continues from a checkpoint of its own version, which one node has converted and stored if need be.
 */
export class CheckpointLoader<Value> implements Disposable {
  readonly #client: KeyspaceClient;
  readonly #view: VersionedView<Value>;
  readonly #saver: CheckpointSaver<Value>;
  readonly #own: ViewCheckpoints<Value>;
  /** The earlier versions, newest first. */
  readonly #earlier: readonly ChainLink<Value>[];
  readonly #signal: AbortSignal;
  readonly #problems: ProblemReporter;
  #rejectedId: number | undefined;
  /** After a conversion has failed, only other nodes try until this time. */
  #convertAfterMs = Number.NEGATIVE_INFINITY;
  #hasWarned = false;

  constructor(
    client: KeyspaceClient,
    view: VersionedView<Value>,
    saver: CheckpointSaver<Value>,
    signal: AbortSignal,
  ) {
    this.#client = client;
    this.#view = view;
    this.#saver = saver;
    this.#own = saver.checkpoints;
    this.#earlier = earlierVersions(client, view, signal);
    this.#signal = signal;
    this.#problems = client.context.diagnostics.problems();
  }

  /** The id of a checkpoint that other code has written, and that the view has therefore not used. */
  get rejectedId(): number | undefined {
    return this.#rejectedId;
  }

  /** Finds the starting point. @throws if the data nodes do not answer, or if the view must stop. */
  async load(view: LoadingView): Promise<StartingPoint<Value>> {
    try {
      return await this.#load(view);
    } catch (error) {
      // A view with `previous` that folded the log instead would disagree with the nodes that have the checkpoint.
      const needsCheckpoint = this.#earlier.length > 0 && view.progress.nextOffset === 0;
      if (this.#signal.aborted || isOutage(error) || needsCheckpoint) throw error;
      const message = `a view cannot load its checkpoint "${this.#own.name}"; it goes on folding its log`;
      if (!this.#hasWarned)
        this.#client.context.log.warn(message, { view: this.#view.name, error });
      this.#hasWarned = true;
      return { kind: "own" };
    } finally {
      this.#problems.clear(ViewWaiting);
    }
  }

  /** Ends the problem of a view whose entries are gone, because it begins again. */
  forget(): void {
    this.#problems.clear(ViewChanged);
  }

  [Symbol.dispose](): void {
    this.#problems[Symbol.dispose]();
  }

  async #load(view: LoadingView): Promise<StartingPoint<Value>> {
    for (let damaged: CheckpointHead | undefined; ; ) {
      const stored = await this.#own.readHead();
      const best = await this.#choose(stored, view.progress);
      if (best === undefined) return { kind: "own" };
      const { head, first, link } = best;
      if (eventsLacked(head, first) > 0 && !this.#view.acceptPartial)
        return { kind: "incomplete", progress: head, first };
      if (head.id === damaged?.id)
        throw new MosaikError("CORRUPT_DATA", "a part of its checkpoint was deleted");
      const attempt = await (link ? this.#convert(link, head, stored) : this.#read(best, view));
      switch (attempt.kind) {
        case "missing":
          damaged = head; // unless another checkpoint has just replaced it
          break;
        case "wait":
          await sleep(this.#client.context.clock, conversionPollMs, this.#signal);
          break;
        default:
          return attempt;
      }
    }
  }

  /** The checkpoint that lacks the fewest events, and of those the newest version, if the view would gain by it. */
  async #choose(
    stored: StoredCheckpoint,
    own: ViewProgress,
  ): Promise<Candidate<Value> | undefined> {
    let { first } = stored;
    // A view never goes back, because its callers may have waited for an offset.
    const isAhead = (head?: CheckpointHead): head is CheckpointHead =>
      head !== undefined && head.nextOffset > own.nextOffset;
    let best: Omit<Candidate<Value>, "first"> | undefined =
      isAhead(stored.head) && isFurther(stored.head, own, first)
        ? { head: stored.head }
        : undefined;
    for (const link of this.#earlier) {
      if (best !== undefined && eventsLacked(best.head, first) === 0) break;
      const { head, first: laterFirst } = await link.checkpoints.readHead();
      if (!isAhead(head)) continue;
      first = Math.max(first, laterFirst);
      // What a view has folded itself is of the newest version, and wins a tie too.
      const rival = best?.head ?? (own.nextOffset > 0 ? own : undefined);
      if (rival === undefined || eventsLacked(head, first) < eventsLacked(rival, first))
        best = { head, link };
    }
    return best && { ...best, first };
  }

  /** Loads a checkpoint of the view's own version, unless other code has written it and the view can do without it. */
  async #read({ head, first }: Candidate<Value>, view: LoadingView): Promise<Attempt<Value>> {
    const { name, acceptPartial } = this.#view;
    const samples = await this.#own.readSamples(head);
    const difference = await findLastingDifference(
      () => this.#eventsOf(samples),
      (sampled) => findOtherResult(this.#view, this.#own.format, sampled),
    );
    if (difference !== undefined) {
      const changed = `its functions and the schema of its log give other results than those that wrote its checkpoint "${this.#own.name}"`;
      const advice = "give the changed view a higher version, with previous and migrate";
      if (first === 0) {
        const message = `the view "${name}" folds its log instead of loading its checkpoint, because ${changed}; increase its version whenever its results change`;
        this.#client.context.log.warn(message, { view: name, offset: difference.offset });
        this.#rejectedId = head.id;
        return { kind: "own" };
      }
      if (!view.hasBeenReady && !acceptPartial) {
        const { offset, text, data } = difference;
        const summary = `${changed}, and the retention has removed events; ${advice}`;
        const quoted = `The event with the offset ${offset} ${text}`;
        return refusal("INVALID_CONFIG", summary, quoted, { data: { offset, ...data } });
      }
      this.#problems.set(ViewChanged, { view: name }, `the view "${name}" goes on, but ${changed}`);
      if (eventsLacked(view.progress, first) <= eventsLacked(head, first)) return { kind: "own" };
    }
    const entries = new Entries(this.#view);
    if (!(await this.#own.readEntries(head, (key, value) => entries.set(key, value))))
      return { kind: "missing" };
    if (difference === undefined) this.#problems.clear(ViewChanged);
    return { kind: "checkpoint", progress: head, entries, samples: difference ? [] : samples };
  }

  /** Converts a checkpoint of an earlier version and stores it, if it is this node's turn. */
  async #convert(
    link: ChainLink<Value>,
    head: CheckpointHead,
    replaced: StoredCheckpoint,
  ): Promise<Attempt<Value>> {
    const { clock } = this.#client.context;
    if (clock.monotonic() < this.#convertAfterMs) return { kind: "wait" };
    const source = link.checkpoints;
    const samples = await source.readSamples(head);
    const difference = await findLastingDifference(
      () => this.#eventsOf(samples),
      (sampled) => findOtherKeys(this.#view, sampled),
    );
    if (difference !== undefined) {
      const { offset, text, data } = difference;
      const summary = `it gives events other keys than they have in "${source.name}", but migrate converts only values; keep the keys, or omit previous to fold the log again`;
      const quoted = `The event with the offset ${offset} ${text}`;
      return refusal("INVALID_CONFIG", summary, quoted, { data: { offset, ...data } });
    }
    const leaseMs = await this.#saver.conversionLeaseMs();
    const lease = await this.#storing(source, this.#own.acquireWriterLease(leaseMs));
    if (lease === undefined) return { kind: "wait" };
    const entries = new Entries(this.#view);
    let failure: Attempt<Value> | undefined;
    const isComplete = await source.readEntries(head, (key, value) => {
      try {
        if (failure === undefined) entries.set(key, link.migrate(value, key));
      } catch (cause) {
        const summary = `migrate has failed on an entry of "${source.name}"`;
        const quoted = `Its key is "${key}": ${thrownMessage(cause)}`;
        failure = refusal("HANDLER_FAILED", summary, quoted, { cause, data: { key } });
      }
    });
    if (failure !== undefined) {
      // A corrected release need not wait for the lease, unless that has already passed to another node.
      if (clock.monotonic() < lease.untilMs) await this.#own.releaseWriterLease().catch(() => {});
      return failure;
    }
    if (!isComplete) return { kind: "missing" };
    // The samples show the results of the earlier rules, so they cannot be carried over.
    const snapshot = { progress: head, entries: entries.stored(), samples: [] };
    const isStored = await this.#storing(source, this.#own.write(lease, replaced, snapshot));
    if (isStored) this.#saver.noteConversion();
    return isStored
      ? { kind: "checkpoint", progress: head, entries, samples: [] }
      : { kind: "wait" };
  }

  /** Awaits a write of a conversion. If the data nodes refuse it, the result is `undefined`, and the node says why it waits. */
  async #storing<Result>(
    source: ViewCheckpoints<unknown>,
    writing: Promise<Result>,
  ): Promise<Result | undefined> {
    try {
      return await writing;
    } catch (error) {
      // No other node could store a value that the codec does not restore.
      if (this.#signal.aborted || isOutage(error) || isMosaikError(error, "INVALID_VALUE"))
        throw error;
      const [view, target] = [this.#view.name, this.#own.name];
      const reason = isMosaikError(error, "NOT_ALLOWED")
        ? `it lacks the grant write:collection:${target}`
        : `its attempt has failed with ${shownCode(error)}`;
      const message = `the view "${view}" is not ready until a node has converted the checkpoint "${source.name}" and stored it as "${target}"; this node cannot, because ${reason}`;
      this.#problems.set(ViewWaiting, { view }, message, { error });
      this.#convertAfterMs = this.#client.context.clock.monotonic() + checkpointIntervalMs;
      return undefined;
    }
  }

  #eventsOf(samples: readonly Sample[]): Promise<SampledEvent[]> {
    return readSampledEvents(this.#client, this.#view.from, samples, this.#signal);
  }
}

function earlierVersions<Value>(
  client: KeyspaceClient,
  view: VersionedView<Value>,
  signal: AbortSignal,
): ChainLink<Value>[] {
  const links: ChainLink<Value>[] = [];
  // A result may hold a constant, which `reduce` must not change. The last `migrate` returns a value of the view.
  let convert = (value: unknown, key: string): Value => copyOf(view, key, value as Value).value;
  for (let step = view.migration; step !== undefined; step = step.previous.migration) {
    const [{ previous, migrate }, convertFurther] = [step, convert];
    convert = (value, key) => {
      const result = detached(() => migrate(value, key));
      checkType("the result of migrate()", "a value", result, result !== undefined);
      return convertFurther(result, key);
    };
    links.push({ checkpoints: new ViewCheckpoints(client, previous, signal), migrate: convert });
  }
  return links;
}

function refusal<Value>(
  code: "INVALID_CONFIG" | "HANDLER_FAILED",
  summary: string,
  quoted: string,
  options: { readonly cause?: unknown; readonly data: Readonly<Record<string, unknown>> },
): StartingPoint<Value> {
  const error = new MosaikError(code, `${summary}. ${quoted}`, options);
  return { kind: "refused", error, logged: new MosaikError(code, summary) };
}
