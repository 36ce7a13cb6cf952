import { backoffMs, Deadline, onAbort } from "@mosaik/primitives";
import type { KeyspaceClient } from "@mosaik/store";
import { heldCount, rowBackoff, spentReceiptsMax } from "./config.ts";
import { deliver, type PageOutcome } from "./delivery.ts";
import type { Receipts } from "./receipts.ts";
import type { RelayReport } from "./report.ts";
import { type OutboxRows, type Row, type Settlement, waitsForKey } from "./rows.ts";

/** What a relay works with while it leads. */
export interface TermParts {
  readonly context: KeyspaceClient["context"];
  readonly rows: OutboxRows;
  readonly receipts: Receipts;
  readonly report: RelayReport;
  readonly pollMs: number;
  readonly signal: AbortSignal;
}

/** The time for which one relay leads. It moves pages of rows until anything fails. */
export class Term {
  readonly #parts: TermParts;
  #isWoken = false;
  #endWait: (() => void) | undefined;
  /** When the held rows are counted next, on the monotonic clock. */
  #countAtMs = 0;
  /** The rows that have been added and are not deleted yet, because another transaction has locked them. */
  #undeleted: readonly string[] = [];

  constructor(parts: TermParts) {
    this.#parts = parts;
  }

  /** Says that there may be new rows. */
  readonly wake = (): void => {
    this.#isWoken = true;
    this.#endWait?.();
  };

  /** Ends only by throwing. It is then unknown whether the last write or deletion was applied. */
  async run(): Promise<never> {
    const { rows, receipts, report } = this.#parts;
    this.#undeleted = await receipts.load();
    try {
      for (;;) {
        this.#isWoken = false;
        if (this.#undeleted.length > 0)
          this.#undeleted = await rows.settle({
            delivered: this.#undeleted,
            held: [],
            unblocking: [],
          });
        const page = await rows.read(this.#undeleted);
        if (page.length > 0) await this.#move(page);
        report.recovered();
        if (receipts.size >= spentReceiptsMax) await receipts.clear(this.#undeleted);
        await this.#countHeld();
        if (page.length > 0) continue;
        await this.#wait();
        // Right after a row, this write would delay the next row.
        if (!this.#isWoken) await receipts.clear(this.#undeleted);
      }
    } finally {
      report.held(0);
    }
  }

  async #move(page: readonly Row[]): Promise<void> {
    const { rows, receipts, report } = this.#parts;
    const delivery = await deliver(page, receipts);
    report.delivered(delivery.delivered.size);
    const settlement = this.#settlementOf(page, delivery);
    this.#undeleted = this.#undeleted.concat(await rows.settle(settlement));
    PLANTED: if (globalThis.plantedBug === "forgets-locked-row") this.#undeleted = [];
    if (settlement.held.length > 0 && this.#countAtMs === Number.POSITIVE_INFINITY)
      this.#countAtMs = 0;
  }

  #settlementOf(page: readonly Row[], { delivered, refused }: PageOutcome): Settlement {
    const { random } = this.#parts.context;
    const held = page
      .filter(({ id }) => !delivered.has(id))
      .map(({ id, attempts }) => ({
        id,
        error: refused.get(id) ?? waitsForKey,
        retryMs: backoffMs(rowBackoff, Math.max(attempts, 0) + 1, random),
      }));
    // Of each key whose held rows have begun to move, this finds the last delivered row, unless the next was refused.
    const unblocking = new Set<string>();
    for (const { id, previous, state } of page) {
      if (!delivered.has(id) && !refused.has(id)) continue;
      const followsHeldRow = previous !== null && unblocking.delete(previous);
      if (delivered.has(id) && (followsHeldRow || state === "held")) unblocking.add(id);
    }
    return { delivered: [...delivered], held, unblocking: [...unblocking] };
  }

  async #countHeld(): Promise<void> {
    const { context, rows, report } = this.#parts;
    if (context.clock.monotonic() < this.#countAtMs) return;
    const held = await rows.countHeld();
    report.held(held.rows, held.error);
    const pauseMs = held.rows === 0 ? Number.POSITIVE_INFINITY : heldCount.everyMs;
    this.#countAtMs = context.clock.monotonic() + pauseMs;
  }

  /** Waits for a notification, or until it is time to poll. */
  async #wait(): Promise<void> {
    const { context, pollMs, signal } = this.#parts;
    if (this.#isWoken) return;
    using deadline = new Deadline(context.clock, pollMs, { signal });
    const { promise, resolve } = Promise.withResolvers<void>();
    using _ending = onAbort(deadline.signal, () => resolve());
    this.#endWait = resolve;
    await promise;
  }
}
