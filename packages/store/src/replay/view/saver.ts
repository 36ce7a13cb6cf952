import { isMosaikError, MosaikError, type Timer } from "@mosaik/primitives";
import { sleep, waitAtMost } from "@mosaik/primitives/internal";
import type { ProblemReporter } from "@mosaik/transport";
import type { KeyspaceClient } from "../../client/client.ts";
import { getBounds } from "../../engine/bound-operations.ts";
import type { Bounds } from "../../engine/bounds.ts";
import { call } from "../../engine/operation.ts";
import { type StoredCheckpoint, ViewCheckpoints, type ViewSnapshot } from "./checkpoints.ts";
import {
  checkpointBytesPerMs,
  checkpointIntervalMs,
  checkpointIntervalMsMin,
  closingAttemptsMax,
  closingSilenceMs,
  retentionShare,
} from "./config.ts";
import { hasRetention, type VersionedView } from "./define-view.ts";
import { isOutage, shownCode, ViewUnsaved } from "./problems.ts";
import { isFurther, noProgress, type ViewProgress } from "./progress.ts";

/** What the saver reads of its view. */
export interface SavedView<Value> {
  progress(): ViewProgress;
  /** Why the entries must not be stored, if they rest on a fallback of the schema. */
  fallback(): MosaikError | undefined;
  /** The id of a checkpoint that other code has written. Equally advanced entries replace it. */
  rejectedId(): number | undefined;
  /** The view as it is now. Later events do not affect the result. */
  snapshot(): ViewSnapshot<Value>;
  /** Resolves when the view is ready and passes the test, and rejects when it has ended. */
  until(test: () => boolean): PromiseLike<unknown>;
}

type SaverPhase =
  /** It saves at intervals. `attempt` is the latest of those saves, and never rejects. */
  | { readonly state: "running"; readonly attempt: Promise<void> }
  /** It saves for the last time, and gives up when `silence` fires. */
  | { readonly state: "closing"; readonly silence: Timer }
  | { readonly state: "ended" };

/** The saves of this node have failed since `sinceMs`, and the stored checkpoint has had this id all the while. */
interface SaveFailure {
  readonly error: unknown;
  readonly headId: number | undefined;
  readonly sinceMs: number;
  /** Until this time, it leaves the writer lease to nodes that may do better. */
  readonly retryAtMs: number;
}

/**
 * Decides when a view saves its checkpoint, and reports if nobody does.
 *
 * It also saves during a long first fold. The problem of a checkpoint that nobody advances begins after 30 seconds
 * for a small view. A missing grant is not a problem.
 */
export class CheckpointSaver<Value> {
  /** The checkpoint of the view. Its requests end with the saver, which can be after the view has closed. */
  readonly checkpoints: ViewCheckpoints<Value>;
  readonly #client: KeyspaceClient;
  readonly #definition: VersionedView<Value>;
  readonly #view: SavedView<Value>;
  readonly #problems: ProblemReporter;
  readonly #ended = new AbortController();
  #phase: SaverPhase = { state: "running", attempt: Promise.resolve() };
  /** The progress that the stored checkpoint is known to have reached. */
  #saved = noProgress;
  /** The retention that the log really has. It is only read for a view that must not miss events. */
  #bounds: Bounds | undefined;
  #failure: SaveFailure | undefined;
  #hasConversionLease = false;
  #hasWarned = false;

  constructor(client: KeyspaceClient, definition: VersionedView<Value>, view: SavedView<Value>) {
    this.#client = client;
    this.#definition = definition;
    this.#view = view;
    this.#problems = client.context.diagnostics.problems();
    const onAnswer = (): void => this.#noteAnswer();
    this.checkpoints = new ViewCheckpoints(client, definition, this.#ended.signal, onAnswer);
  }

  /** Saves at intervals, until the saver closes. @throws when the view has ended. */
  async run(viewEnded: AbortSignal): Promise<void> {
    const { clock } = this.#client.context;
    await this.#readBounds().catch(() => {}); // each attempt reads them again
    for (;;) {
      // A first fold can take longer than the retention or the life of its node, so it is saved on the way.
      const ready = Promise.resolve(this.#view.until(() => true));
      while (!(await waitAtMost(clock, this.#pauseMs, ready))) await this.#saveIfRunning();
      await this.#view.until(() => this.#isUnsaved);
      await this.#saveIfRunning();
      await sleep(clock, this.#pauseMs, viewEnded);
    }
  }

  /**
   * Saves for the last time, if the retention could otherwise remove events that no checkpoint has. It never rejects.
   * The retention does not wait for a view that is away, and nobody knows whether another node will still save.
   *
   * Of the nodes that close together, one saves. A view does not save if it has stopped, has read a field through a
   * fallback, lacks the grant, or finds an equally advanced checkpoint. It gives up without a connected data node,
   * after two seconds without an answer, and at the node's deadline.
   */
  async close(): Promise<void> {
    const phase = this.#phase;
    if (phase.state !== "running") return;
    const { acceptPartial, from, name } = this.#definition;
    const isConnected = this.#client.at(from).dataNode !== undefined;
    if (acceptPartial || !this.#isUnsaved || this.#view.fallback() || !isConnected)
      return this.stop();
    this.#phase = { state: "closing", silence: this.#awaitAnswer() };
    try {
      await this.#readBounds();
      if (!hasRetention(this.#bounds)) return;
      await phase.attempt; // an aborted save would leave its chunks beside those of the last one
      for (let left = closingAttemptsMax; left > 0 && this.#isUnsaved; left--)
        if (await this.#saveLast()) break;
    } catch (error) {
      if (!hasRetention(this.#bounds) || isMosaikError(error, "NOT_ALLOWED")) return;
      const message = `a view has closed without saving its checkpoint "${this.checkpoints.name}"; it must be folded again before the retention removes the unsaved events`;
      this.#client.context.log.warn(message, { view: name, error });
    } finally {
      this.stop();
    }
  }

  /**
   * The lifetime of the writer lease of a conversion. If its holder crashes, another node must get its turn before the
   * retention overtakes the earlier checkpoint.
   */
  async conversionLeaseMs(): Promise<number> {
    await this.#readBounds();
    return this.#pauseMs;
  }

  /** A converted checkpoint is as old as its source, so the next save must not wait for the lease of the conversion. */
  noteConversion(): void {
    this.#hasConversionLease = true;
  }

  /** Ends the saver at once. */
  stop(reason?: MosaikError): void {
    if (this.#phase.state === "closing") this.#phase.silence.cancel();
    this.#phase = { state: "ended" };
    this.#ended.abort(reason);
    this.#problems[Symbol.dispose]();
  }

  get #isUnsaved(): boolean {
    const progress = this.#view.progress();
    return progress.nextOffset > 0 && progress !== this.#saved;
  }

  /** The time between two attempts of this node. */
  get #pauseMs(): number {
    return this.#withinRetention(checkpointIntervalMs);
  }

  /** The time between two checkpoints of all nodes, which grows with their size. */
  #leaseMs({ head }: StoredCheckpoint): number {
    const forSizeMs = (head?.bytes ?? 0) / checkpointBytesPerMs;
    return this.#withinRetention(Math.max(checkpointIntervalMs, forSizeMs));
  }

  #withinRetention(ms: number): number {
    const shareMs = (this.#bounds?.["retain.forMs"] ?? Number.POSITIVE_INFINITY) * retentionShare;
    return Math.ceil(Math.max(checkpointIntervalMsMin, Math.min(ms, shareMs)));
  }

  async #readBounds(): Promise<void> {
    const { acceptPartial, from } = this.#definition;
    if (acceptPartial) return;
    const wait = { signal: this.#ended.signal };
    await this.#client.locate(from, wait);
    this.#bounds = (await this.#client.run(call(from, getBounds, null), wait))?.bounds;
    this.#noteAnswer();
  }

  /** Reads the stored checkpoint. The result is `undefined` if it is at least as good as the view. */
  async #readIfBehind(): Promise<StoredCheckpoint | undefined> {
    const stored = await this.checkpoints.readHead();
    const [{ head, first }, progress] = [stored, this.#view.progress()];
    if (head?.id !== this.#failure?.headId) this.#recover();
    if (head === undefined || isFurther(progress, head, first)) return stored;
    if (head.id === this.#view.rejectedId() && !isFurther(head, progress, first)) return stored;
    this.#saved = progress;
    this.#recover();
    return undefined;
  }

  async #saveIfRunning(): Promise<void> {
    if (this.#phase.state !== "running" || !this.#isUnsaved) return;
    this.#phase = { state: "running", attempt: this.#attempt() };
    await this.#phase.attempt;
  }

  async #attempt(): Promise<void> {
    let stored: StoredCheckpoint | undefined;
    try {
      await this.#readBounds();
      stored = await this.#readIfBehind();
      const isDue = this.#failure === undefined || this.#nowMs >= this.#failure.retryAtMs;
      if (stored !== undefined && isDue) await this.#save(stored);
    } catch (error) {
      if (this.#ended.signal.aborted || isOutage(error)) return;
      this.#noteFailure(error, stored);
    }
    this.#reportFailure(stored);
  }

  async #save(stored: StoredCheckpoint): Promise<void> {
    this.#checkStorable(); // a node that cannot save must not take the lease from those that can
    const leaseMs = this.#leaseMs(stored);
    if (this.#hasConversionLease) await this.checkpoints.releaseWriterLease();
    this.#hasConversionLease = false;
    const lease = await this.checkpoints.acquireWriterLease(leaseMs);
    if (lease === undefined) {
      if (hasRetention(this.#bounds)) await this.checkpoints.limitWriterLease(leaseMs);
      return;
    }
    const snapshot = this.#takeSnapshot();
    if (snapshot === undefined || !(await this.checkpoints.write(lease, stored, snapshot))) return;
    this.#saved = snapshot.progress;
    this.#recover();
  }

  /** Saves beside the holder of the writer lease. Returns false if another node has replaced the checkpoint meanwhile. */
  async #saveLast(): Promise<boolean> {
    const stored = await this.#readIfBehind();
    if (stored === undefined) return true;
    const lease = await this.checkpoints.acquireClosingLease();
    if (lease === undefined) return true;
    try {
      // A node that closes at the same time may have saved, and released the lease, since the first read.
      const again = await this.#readIfBehind();
      const snapshot = this.#takeSnapshot();
      if (again === undefined || snapshot === undefined) return true;
      if (again.head?.id !== stored.head?.id) return false;
      return await this.checkpoints.write(lease, stored, snapshot);
    } finally {
      await this.checkpoints.releaseClosingLease();
    }
  }

  /** The result is `undefined` if the view has just begun again. @throws if the entries must not be stored. */
  #takeSnapshot(): ViewSnapshot<Value> | undefined {
    this.#checkStorable();
    return this.#isUnsaved ? this.#view.snapshot() : undefined;
  }

  #checkStorable(): void {
    const fallback = this.#view.fallback();
    if (fallback !== undefined) throw fallback;
  }

  #noteFailure(error: unknown, stored: StoredCheckpoint | undefined): void {
    const message = `a view cannot save its checkpoint "${this.checkpoints.name}"; it goes on folding its log`;
    if (!this.#hasWarned)
      this.#client.context.log.warn(message, { view: this.#definition.name, error });
    this.#hasWarned = true;
    // Most nodes may only read the checkpoint, and that is as it should be.
    if (isMosaikError(error, "NOT_ALLOWED")) return this.#recover();
    const sinceMs = this.#failure?.sinceMs ?? this.#nowMs;
    const retryAtMs = this.#nowMs + (stored ? this.#leaseMs(stored) + this.#pauseMs : 0);
    this.#failure = { error, headId: stored?.head?.id, sinceMs, retryAtMs };
  }

  #reportFailure(stored: StoredCheckpoint | undefined): void {
    if (this.#failure === undefined || this.#phase.state !== "running") return;
    const { error, sinceMs } = this.#failure;
    // By then, any node that can save has had its turn.
    const turnMs = (stored ? this.#leaseMs(stored) : 0) + 2 * this.#pauseMs;
    if (this.#nowMs - sinceMs < turnMs) return;
    const view = this.#definition.name;
    const message = `saving the checkpoint "${this.checkpoints.name}" fails with ${shownCode(error)}, and no other node saves it, so a node that starts has to fold the unsaved events again`;
    this.#problems.set(ViewUnsaved, { view }, message, { error });
  }

  #recover(): void {
    this.#failure = undefined;
    this.#problems.clear(ViewUnsaved);
  }

  #noteAnswer(): void {
    if (this.#phase.state !== "closing") return;
    this.#phase.silence.cancel();
    this.#phase = { state: "closing", silence: this.#awaitAnswer() };
  }

  #awaitAnswer(): Timer {
    const { clock, lifecycle } = this.#client.context;
    const message = "the data nodes have not answered in the time that a closing view has";
    const giveUp = (): void => this.stop(new MosaikError("TIMEOUT", message));
    return clock.after(lifecycle.limitMs(closingSilenceMs), giveUp);
  }

  get #nowMs(): number {
    return this.#client.context.clock.monotonic();
  }
}
