import {
  backoffMs,
  type CollectionRef,
  call,
  countEntries,
  isMosaikError,
  type KeyspaceClient,
  sleep,
} from "mosaik/internal/adapters";
import { relayBackoff, standby } from "./config.ts";
import {
  deliver,
  describeRowRefusal,
  type RowsOutcome,
  refuseAll,
  type SendableRow,
} from "./delivery.ts";
import type { SpaceElections } from "./elections.ts";
import type { OwnershipCheck } from "./ownership.ts";
import { Receipts, receiptMapOf } from "./receipts.ts";
import type { RelayReport } from "./report.ts";

/** What the publishers of one relay loop share. */
export interface TargetPublisherParts {
  readonly client: KeyspaceClient;
  /** The name of the outbox. */
  readonly outbox: string;
  readonly elections: Pick<SpaceElections, "isInChargeOf">;
  readonly ownership: Pick<OwnershipCheck, "includes">;
  readonly report: RelayReport;
  /** Aborts when the relay loop ends. */
  readonly signal: AbortSignal;
}

/** The result of a publisher's task. The target's rows must not be read again until it is recorded in the table. */
export interface PublisherResult {
  readonly outcome?: RowsOutcome;
  /** The rows that were added under earlier claims. */
  readonly added?: readonly string[];
}

/**
 * Delivers rows to one target, which is a queue or an event log. It runs one task at a time: claiming the target,
 * sending rows or pruning receipts. A task never rejects. If it fails, it gives up the claim and resolves after a
 * backoff.
 */
export class TargetPublisher {
  /** True from the failure of a task until the target answers again. */
  isFailing = false;
  /** True while the current task only waits, because another relay is in charge of the target. */
  isStandingBy = false;
  readonly #parts: TargetPublisherParts;
  #claim:
    | { readonly target: Pick<CollectionRef, "name" | "space">; readonly receipts: Receipts }
    | undefined;
  #failures = 0;

  constructor(parts: TargetPublisherParts) {
    this.#parts = parts;
  }

  /**
   * Delivers some rows. If the target is not claimed yet, it only claims it, and the rows must be read again, because
   * an earlier relay may have delivered them since they were read.
   */
  send(candidates: readonly SendableRow[]): Promise<PublisherResult> {
    const { client, report } = this.#parts;
    return this.#runTask(async () => {
      const claim = this.#claim;
      if (claim === undefined || !this.#isOurs(claim.target)) return this.#makeClaim(candidates);
      const outcome = await deliver(
        candidates,
        claim.receipts,
        client.spaceOf(claim.target),
        report,
      );
      report.delivered(outcome.delivered.size);
      this.#failures = 0;
      return { outcome };
    });
  }

  /** Removes the receipts of deleted rows, or returns `undefined` if there are fewer than `atLeast`. */
  pruneReceipts(
    undeleted: readonly string[],
    atLeast: number,
  ): Promise<PublisherResult> | undefined {
    const receipts = this.#claim?.receipts;
    const obsolete = receipts?.obsolete(undeleted) ?? [];
    if (receipts === undefined || obsolete.length < atLeast) return undefined;
    return this.#runTask(() => receipts.remove(obsolete).then(() => ({})));
  }

  /** Whether this relay is in charge of a target, and the table belongs to the data in which that target is now. */
  #isOurs(target: Pick<CollectionRef, "name" | "space">): boolean {
    const { client, elections, ownership } = this.#parts;
    const { clusterId } = client.at(target);
    return elections.isInChargeOf(client.spaceOf(target)) && ownership.includes(clusterId);
  }

  async #makeClaim(candidates: readonly SendableRow[]): Promise<PublisherResult> {
    const { client, outbox, report, signal } = this.#parts;
    const isServed = (space: string): boolean => client.spaces().served.includes(space);
    const [first] = candidates as [SendableRow]; // a batch has at least one row
    const { entry } = candidates.find((each) => isServed(each.entry.space)) ?? first;
    const target = { name: entry.name, space: entry.space };
    this.#claim = undefined;
    try {
      await client.locate(target, { signal });
    } catch (error) {
      // The space may be misspelt. Unless these rows are held, those of a corrected definition never reach a page.
      const isLost = isMosaikError(error, "UNAVAILABLE") && !isServed(target.space);
      const refusal = isLost ? `${error.code}: ${error.message}` : describeRowRefusal(error);
      return { outcome: refuseAll(candidates, refusal) };
    }
    try {
      // While another relay is in charge, this task keeps running, so that the relay loop skips the target's rows. Each
      // round makes a cheap read, because the client learns only from a request that the target has moved.
      for (let checks = 0; ; checks++) {
        const map = receiptMapOf({ name: target.name, space: client.spaceOf(target) });
        this.isStandingBy = !this.#isOurs(target);
        if (!this.isStandingBy) {
          const { receipts, added } = await Receipts.claim({ client, map, outbox, signal });
          this.#claim = { target, receipts };
          if (client.at(target).isDurable === false) report.inMemory();
          return { added };
        }
        if (checks === standby.checksMax) return {};
        await sleep(client.context.clock, standby.checkEveryMs, signal);
        await client.run(call(map, countEntries, null), { signal });
        this.isFailing = false;
      }
    } catch (error) {
      const refusal = error instanceof RangeError ? error.message : describeRowRefusal(error);
      return { outcome: refuseAll(candidates, refusal) };
    }
  }

  async #runTask(work: () => Promise<PublisherResult>): Promise<PublisherResult> {
    const { client, report, signal } = this.#parts;
    this.isStandingBy = false;
    try {
      const result = await work();
      this.isFailing = false;
      return result;
    } catch (error) {
      // A write may have been applied, or may still be. The next claim fences it, and finds its receipt.
      this.#claim = undefined;
      // A claim ends without any fault if another relay has led meanwhile, or the target was dropped or moved.
      this.isFailing = !isMosaikError(error, "CONFLICT") && !signal.aborted;
      if (this.isFailing) report.failed(error);
      const { clock, random } = client.context;
      await sleep(clock, backoffMs(relayBackoff, ++this.#failures, random), signal).catch(() => {});
      return {};
    }
  }
}
