import {
  backoffMs,
  Deadline,
  onAbort,
  type PollerHost,
  waitAtMost,
} from "mosaik/internal/adapters";
import {
  commitBackoff,
  heldCount,
  obsoleteReceiptsMax,
  publishersMax,
  publishWaitMs,
  rowBackoff,
} from "./config.ts";
import { type RowsOutcome, splitPage } from "./delivery.ts";
import type { OwnershipCheck } from "./ownership.ts";
import { type OutboxRow, type OutboxRows, type Settlement, waitsForKey } from "./rows.ts";
import {
  type PublisherResult,
  TargetPublisher,
  type TargetPublisherParts,
} from "./target-publisher.ts";

/** What a relay works with while it leads. */
export interface RelayLoopParts extends TargetPublisherParts {
  readonly ownership: OwnershipCheck;
  readonly rows: OutboxRows;
  readonly host: PollerHost;
  readonly pollIntervalMs: number;
}

/**
 * The work of a relay while it leads. The loop reads a page of rows, hands them to the publisher of each target, and
 * settles the results: it deletes the delivered rows, and schedules a retry for the others. The next pages leave out a
 * target whose publisher is still busy, so a slow target delays no other, and no row is sent twice at once.
 */
export class RelayLoop {
  readonly #parts: RelayLoopParts;
  readonly #publishers = new Map<string, TargetPublisher>();
  /** The targets whose publishers have begun a task whose result is not yet recorded in the table. */
  readonly #busy = new Set<string>();
  readonly #finished: (PublisherResult & { readonly target?: string })[] = [];
  /** How many reads in a row have found nothing but commits that were under way. */
  #earlyReads = 0;
  #isWoken = false;
  #endWait: (() => void) | undefined;
  /** When the held rows are counted next, on the monotonic clock. */
  #countAtMs = 0;
  /** The rows that have been added and are not deleted yet, because another transaction has locked them. */
  #undeleted: readonly string[] = [];

  constructor(parts: RelayLoopParts) {
    this.#parts = parts;
  }

  /** Says that there may be new rows. */
  readonly wake = (): void => {
    this.#isWoken = true;
    this.#endWait?.();
  };

  /** Ends only by throwing. It is then unknown whether the last writes or deletions were applied. */
  async run(): Promise<never> {
    const { rows, report, host } = this.#parts;
    using _polling = host.beforeSkip(() => {
      // A test is about to skip time. That does not move the monotonic clock, so the next count is made due here.
      if (Number.isFinite(this.#countAtMs)) this.#countAtMs = 0;
      this.wake();
    });
    try {
      for (let hasSettled = false; ; ) {
        this.#isWoken = false;
        hasSettled = (await this.#settle()) || hasSettled;
        const { rows: page, expectsRows } = await rows.read(this.#undeleted, [...this.#busy]);
        this.#earlyReads = expectsRows ? this.#earlyReads + 1 : 0;
        if (page[0] !== undefined) this.#parts.ownership.checkOwnerId(page[0].ownerId);
        const isSending = [...this.#busy].some(
          (target) => !this.#publishers.get(target)?.isStandingBy,
        );
        if (page.length > 0 || isSending) host.acted();
        this.#evictPublishers(page);
        // A successful read does not show that the relay has recovered, because it may be the deletions that fail.
        const isFailing = [...this.#publishers.values()].some((publisher) => publisher.isFailing);
        if (!isFailing && (hasSettled || page.length === 0)) report.recovered();
        if (page.length > 0) await this.#send(page);
        await this.#countHeld();
        if (page.length > 0) continue;
        await this.#wait();
        // Receipts are pruned after a quiet interval, when that write is unlikely to delay a new row.
        if (!this.#isWoken && !expectsRows) await this.#pruneReceipts(1);
      }
    } finally {
      report.held(0);
    }
  }

  async #send(page: readonly OutboxRow[]): Promise<void> {
    const { candidates, unsent } = splitPage(page);
    this.#finished.push({ outcome: unsent });
    const byTarget = Map.groupBy(candidates, ({ entry }) => entry.name);
    await this.#track(
      [...byTarget].map(([target, own]) => {
        const publisher = this.#publishers.get(target) ?? new TargetPublisher(this.#parts);
        this.#publishers.set(target, publisher);
        return [target, publisher.send(own)];
      }),
    );
  }

  async #pruneReceipts(atLeast: number): Promise<void> {
    const tasks = [...this.#publishers].flatMap(([target, publisher]) => {
      const task = this.#busy.has(target)
        ? undefined
        : publisher.pruneReceipts(this.#undeleted, atLeast);
      return task === undefined ? [] : [[target, task] as const];
    });
    await this.#track(tasks);
  }

  /** Marks the targets of some tasks as busy, and waits briefly, so that one statement can usually settle them all. */
  async #track(tasks: readonly (readonly [string, Promise<PublisherResult>])[]): Promise<void> {
    const awaited = tasks.flatMap(([target, task]) => {
      this.#busy.add(target);
      const finishing = task.then((result) => {
        this.#finished.push({ ...result, target });
        this.wake();
      });
      return this.#publishers.get(target)?.isFailing ? [] : [finishing];
    });
    if (awaited.length > 0)
      await waitAtMost(this.#parts.client.context.clock, publishWaitMs, Promise.all(awaited));
  }

  /** Records the results of finished tasks in the table, and frees their targets. Returns true if it ran a statement. */
  async #settle(): Promise<boolean> {
    const results = this.#finished.splice(0);
    const settlements = results.flatMap(({ outcome }) =>
      outcome ? this.#settlementOf(outcome) : [],
    );
    const held = settlements.flatMap((each) => each.held);
    const delivered = [
      ...this.#undeleted,
      ...results.flatMap(({ added = [] }) => added),
      ...settlements.flatMap((each) => each.delivered),
    ];
    const hasChanges = delivered.length + held.length > 0;
    if (hasChanges) {
      const unblocking = settlements.flatMap((each) => each.unblocking);
      this.#undeleted = await this.#parts.rows.settle({ delivered, held, unblocking });
    }
    if (held.length > 0 && this.#countAtMs === Number.POSITIVE_INFINITY) this.#countAtMs = 0;
    for (const { target } of results) if (target !== undefined) this.#busy.delete(target);
    if (delivered.length > 0) await this.#pruneReceipts(obsoleteReceiptsMax);
    return hasChanges;
  }

  /** Drops the failing publishers whose targets have no more rows, and the oldest publishers if there are too many. */
  #evictPublishers(page: readonly OutboxRow[]): void {
    for (const [target, { isFailing }] of this.#publishers) {
      const isUseless = (isFailing && page.length === 0) || this.#publishers.size > publishersMax;
      if (isUseless && !this.#busy.has(target)) this.#publishers.delete(target);
    }
  }

  #settlementOf({ rows: page, delivered, refused }: RowsOutcome): Settlement {
    const { random } = this.#parts.client.context;
    const held = page
      .filter(({ id }) => !delivered.has(id))
      .map(({ id, attempts }) => ({
        id,
        error: refused.get(id) ?? waitsForKey,
        retryMs: backoffMs(rowBackoff, Math.max(attempts, 0) + 1, random),
      }));
    // Once a held row is delivered, the rows behind it need not wait for their backoff. This finds the last delivered
    // row of each such key, unless the row after it was refused.
    const unblocking = new Set<string>();
    for (const { id, previous, state } of page) {
      if (!delivered.has(id) && !refused.has(id)) continue;
      const followsHeldRow = previous !== null && unblocking.delete(previous);
      if (delivered.has(id) && (followsHeldRow || state === "held")) unblocking.add(id);
    }
    return { delivered: [...delivered], held, unblocking: [...unblocking] };
  }

  async #countHeld(): Promise<void> {
    const { client, rows, report } = this.#parts;
    const { context } = client;
    if (context.clock.monotonic() < this.#countAtMs) return;
    const held = await rows.countHeld();
    report.held(held.rows, held.error);
    const pauseMs = held.rows === 0 ? Number.POSITIVE_INFINITY : heldCount.everyMs;
    this.#countAtMs = context.clock.monotonic() + pauseMs;
  }

  /** Waits for a notification, or until it is time to poll, which is soon if a commit was under way. */
  async #wait(): Promise<void> {
    const { client, host, pollIntervalMs, signal } = this.#parts;
    if (this.#isWoken) return;
    const pauseMs =
      this.#earlyReads === 0
        ? pollIntervalMs
        : Math.min(
            pollIntervalMs,
            backoffMs(commitBackoff, this.#earlyReads, client.context.random),
          );
    using deadline = new Deadline(host.pauseClock, pauseMs, { signal });
    const { promise, resolve } = Promise.withResolvers<void>();
    using _ending = onAbort(deadline.signal, () => resolve());
    this.#endWait = resolve;
    await promise;
  }
}
