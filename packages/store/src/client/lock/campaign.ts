import { isMosaikError } from "@mosaik/primitives";
import {
  backoffMs,
  detached,
  inspectable,
  isAbortOf,
  sleep,
  waitUnlessAborted,
} from "@mosaik/primitives/internal";
import { FailureWatch, reportIfHung } from "@mosaik/transport/internal";
import { dialBackoff, electionBackoff, failingElection } from "../../config.ts";
import type { Standing } from "../../engine/lock/operations.ts";
import type { KeyspaceClient } from "../client.ts";
import { ElectionBlocked } from "../problems.ts";
import { type LockRequest, type QueuedClaim, queueForLock, waitForLock } from "./acquire.ts";
import type { Leadership } from "./lock.ts";
import { Readiness, whenOutranked } from "./spreading.ts";
import { electedStopMs, Term } from "./term.ts";

/** The function of a leader. `stopped` is the signal that ends its whole campaign. */
export type Lead = (leadership: Leadership, stopped: AbortSignal) => unknown;

/** Which election a {@link Campaign} is for, and on what terms. */
export interface CampaignInit {
  readonly client: KeyspaceClient;
  readonly name: string;
  /** Names it in messages, as in `the election "importer"`. */
  readonly title: string;
  readonly request: LockRequest;
  readonly spreads: boolean;
  /** Whether a leadership owns what its function starts. That of a schedule does not, and its function never returns. */
  readonly ownsWork: boolean;
  readonly stopped: AbortSignal;
}

/** How one term has ended. A function that throws after it was told to stop has not `failed`. */
type Ending =
  | { readonly state: "interrupted" }
  | { readonly state: "failed"; readonly error: unknown };

/** The part of one node in one election: a loop that takes the lock, and runs a function under it. */
export class Campaign {
  readonly #init: CampaignInit;
  /** Only a candidate of a spreading election has it. */
  readonly #readiness: Readiness | undefined;
  /** The latest term. It may keep the lock for a while after its function has ended. */
  #term: Term | undefined;
  /** How often the function has thrown, with no long and healthy term in between. */
  #throws = 0;
  /** It is created by the first throw, because a node may take part in thousands of elections. */
  #failing: { readonly watch: FailureWatch; readonly problems: Disposable } | undefined;

  constructor(init: CampaignInit) {
    this.#init = init;
    this.#readiness = init.spreads ? new Readiness(init.client) : undefined;
  }

  /** Resolves when the latest term has given the lock up. */
  get released(): Promise<void> {
    return this.#term?.released ?? Promise.resolve();
  }

  /** While this node leads, resolves when a hand-over has nothing left to wait for. The function may still be running. */
  get drained(): Promise<void> | undefined {
    return this.#term?.leader?.ended;
  }

  /**
   * Runs `lead` in each term that this node wins, and rejects when the campaign is stopped and `lead` has ended. It does
   * not wait for the handlers of the function's work, which may themselves be waiting for it.
   */
  async run(lead: Lead): Promise<never> {
    const { client, stopped } = this.#init;
    const { clock, random } = client.context;
    try {
      for (let failures = 0; ; ) {
        if (this.#term !== undefined) await waitUnlessAborted(this.#term.released, stopped);
        const { place, token } = await this.#win();
        const wonMs = clock.monotonic();
        const longTerm =
          this.#throws === 0
            ? undefined
            : clock.after(failingElection.resetAfterMs, () => this.#forgetThrows());
        const ending = await this.#lead(lead, place, token).finally(() => longTerm?.cancel());
        stopped.throwIfAborted();
        if (ending.state === "interrupted") continue;
        this.#recordThrow(ending.error);
        if (clock.monotonic() - wonMs > electionBackoff.longestMs) failures = 0;
        await sleep(clock, backoffMs(electionBackoff, ++failures, random), stopped);
      }
    } finally {
      this.#readiness?.[Symbol.dispose]();
      this.#forgetThrows();
    }
  }

  /** Passes the lock on although the function has not ended, because its node cannot wait any longer. */
  abandonTerm(): void {
    this.#term?.abandon();
  }

  /** Waits for the lock for as long as it takes, and reports a problem while the data nodes cannot be asked. */
  async #win(): Promise<{ readonly place: QueuedClaim; readonly token: number }> {
    const { client, name, title, request, stopped } = this.#init;
    const { clock, random, diagnostics } = client.context;
    using problems = diagnostics.problems();
    for (let failures = 0; ; ) {
      try {
        const standing = this.#readiness?.standing;
        const place = await queueForLock(client, request, {
          mayWait: true,
          signal: stopped,
          standing,
        });
        problems.clear(ElectionBlocked);
        failures = 0;
        const token = await this.#waitInQueue(place, standing);
        if (token !== undefined) return { place, token };
      } catch (error) {
        stopped.throwIfAborted();
        if (!isMosaikError(error) || error.code === "CLOSED") throw error;
        // A request fails only after ten seconds of trying, unless a restore has interrupted it.
        const cause = error.code === "UNKNOWN_OUTCOME" ? error.cause : error;
        if (isMosaikError(cause)) {
          const message = `this node cannot take part in ${title}, and keeps trying: ${cause.message}`;
          problems.set(ElectionBlocked, { name }, message, { error: cause });
        }
        await sleep(clock, backoffMs(dialBackoff, ++failures, random), stopped);
      }
      this.#readiness?.recordAbsence();
    }
  }

  async #waitInQueue(
    place: QueuedClaim,
    standing: Standing | undefined,
  ): Promise<number | undefined> {
    using _declaring = this.#readiness?.stand(place, standing);
    return await waitForLock(this.#init.client, place, this.#init.stopped);
  }

  /** Runs the function once, until its term is interrupted or it throws. */
  async #lead(lead: Lead, place: QueuedClaim, token: number): Promise<Ending> {
    const { client, name, title, request, spreads, ownsWork, stopped } = this.#init;
    const { context } = client;
    const { lease } = place;
    const term = new Term({ context, name, title, lease, leaseMs: request.leaseMs, stopped });
    const { signal } = term;
    this.#term = term;
    // The tokens of one key space only ever rise, even across a restore, but those of another may be lower.
    const id = `election ${client.at(request.collection).clusterId} ${name}`;
    try {
      using _following = spreads ? whenOutranked(client, place, () => term.stepDown()) : undefined;
      signal.throwIfAborted();
      using _hanging = reportIfHung(context, {
        title: `the function of ${title}`,
        interrupted: signal,
        stopMs: electedStopMs(request.leaseMs),
        stopped,
      });
      const run = (signal: AbortSignal): unknown => lead({ token, signal, lease }, stopped);
      if (ownsWork) await term.createLeaderRun({ id, token }).call(run);
      else await detached(() => run(signal));
      return { state: "interrupted" };
    } catch (error) {
      if (lease.isHeld && !signal.aborted) return { state: "failed", error };
      if (!isAbortOf(signal, error) && !isAbortOf(stopped, error)) {
        const message = `the function of ${title} failed while it was stopping`;
        context.log.error(message, { name, error: inspectable(error) });
      }
      return { state: "interrupted" };
    } finally {
      if (!lease.isHeld) this.#readiness?.recordAbsence();
      term.end();
    }
  }

  #recordThrow(error: unknown): void {
    const { client, name, title } = this.#init;
    const { clock, diagnostics, log } = client.context;
    log.error(`the function of ${title} failed, and will start again`, {
      name,
      error: inspectable(error),
    });
    this.#throws++;
    this.#readiness?.recordThrow(this.#throws);
    if (this.#failing === undefined) {
      const problems = diagnostics.problems();
      const { throws: threshold } = failingElection;
      const watch = new FailureWatch({ clock, problems, facts: { subject: title }, threshold });
      this.#failing = { watch, problems };
    }
    this.#failing.watch.fail(error);
  }

  #forgetThrows(): void {
    this.#throws = 0;
    this.#failing?.watch[Symbol.dispose]();
    this.#failing?.problems[Symbol.dispose]();
    this.#failing = undefined;
  }
}
