import type { PeerId, Timer } from "@mosaik/primitives";
import { type BackoffPolicy, backoffMs } from "@mosaik/primitives/internal";
import type { CommonReason, Link, Protocol, ReasonTable, ServiceContext } from "@mosaik/transport";

/** The parts of a node that a {@link LinkSupervisor} uses. */
export type SupervisorContext = Pick<ServiceContext, "open" | "clock" | "random" | "log">;

/** The peer that a {@link LinkSupervisor} dials, and the callbacks of its owner. */
export interface LinkSupervisorInit<Value, Reasons extends ReasonTable> {
  readonly protocol: Protocol<Value, Reasons>;
  readonly peer: PeerId;
  /** The delays between attempts. */
  readonly backoff: BackoffPolicy;
  /** Called with each new link. The owner listens to it, and calls `lost()` if it needs another. */
  opened(link: Link<Value, Reasons>): void;
  /** Called after a dial has failed. The backoff has already begun. */
  unreachable?(): void;
  /** Called when a backoff is over, for an owner that decides when to dial. Default: dial at once. */
  due?(): void;
}

type SupervisorState<Value, Reasons extends ReasonTable> =
  | { readonly state: "idle" }
  | { readonly state: "dialling"; readonly dial: AbortController }
  | { readonly state: "linked"; readonly link: Link<Value, Reasons> }
  | { readonly state: "waiting"; readonly backoff: Timer }
  | { readonly state: "closed" };

/**
 * Keeps a link to a peer that a service has found in the catalog: it dials the peer, dials again
 * with backoff after a failure, and closes the link at the end. The service decides which peers it
 * follows, and closes the supervisor of a peer that it no longer wants or allows.
 *
 * Invariants:
 * 1. There is at most one dial, link or backoff at a time. A link that arrives after its dial was
 *    cancelled is closed, and the owner never sees it.
 * 2. The delay grows with each failure until the owner calls {@link answered}. An open link is not
 *    enough, because a peer that has no room accepts links and closes them at once.
 * 3. After {@link close}, nothing is dialled and no callback is called.
 */
export class LinkSupervisor<Value, Reasons extends ReasonTable = ReasonTable> {
  readonly #context: SupervisorContext;
  readonly #init: LinkSupervisorInit<Value, Reasons>;
  #current: SupervisorState<Value, Reasons> = { state: "idle" };
  #failures = 0;

  /** It does nothing until {@link dial} is called. */
  constructor(context: SupervisorContext, init: LinkSupervisorInit<Value, Reasons>) {
    this.#context = context;
    this.#init = init;
  }

  /** What it is doing. It is `idle` before the first dial, and after a backoff until the next dial. */
  get state(): "idle" | "dialling" | "linked" | "waiting" | "closed" {
    return this.#current.state;
  }

  /** The link that was last passed to `opened`, until it is lost, replaced or closed. */
  get link(): Link<Value, Reasons> | undefined {
    return this.#current.state === "linked" ? this.#current.link : undefined;
  }

  /** The number of failed dials and lost links since the peer last answered. */
  get failures(): number {
    return this.#failures;
  }

  /** Dials now. This cancels the current dial or backoff, and closes the current link. */
  dial(): void {
    if (this.state === "closed") return;
    const dial = new AbortController();
    this.#replace({ state: "dialling", dial }, "cancelled");
    void this.#open(dial.signal);
  }

  /** Records that the peer has answered, so that the next backoff is the shortest. */
  answered(): void {
    this.#failures = 0;
  }

  /**
   * Starts the backoff after a link has ended or become useless. It does not close the link, and
   * does nothing if the link is no longer the current link.
   */
  lost(link: Link<Value, Reasons>): void {
    if (link === this.link) this.#backOff();
  }

  /** Forgets the failures and ends the backoff, unless there is a dial or a link. */
  retryNow(): void {
    if (this.state !== "idle" && this.state !== "waiting") return;
    this.#failures = 0;
    if (this.state === "waiting") this.#endBackoff();
  }

  /** Closes the link with a reason, and never dials again. Idempotent. */
  close(reason: CommonReason = "done"): void {
    this.#replace({ state: "closed" }, reason);
  }

  async #open(signal: AbortSignal): Promise<void> {
    const { protocol, peer } = this.#init;
    let link: Link<Value, Reasons>;
    try {
      link = await this.#context.open(protocol, peer, { signal });
    } catch (error) {
      if (signal.aborted) return;
      this.#context.log.debug("cannot reach a peer", { protocol: protocol.id, peer, error });
      this.#backOff();
      return this.#init.unreachable?.();
    }
    if (signal.aborted) return link.close("cancelled");
    this.#current = { state: "linked", link };
    this.#init.opened(link);
  }

  #backOff(): void {
    const { clock, random } = this.#context;
    const delayMs = backoffMs(this.#init.backoff, ++this.#failures, random);
    this.#current = { state: "waiting", backoff: clock.after(delayMs, () => this.#endBackoff()) };
  }

  #endBackoff(): void {
    this.#replace({ state: "idle" }, "cancelled");
    if (this.#init.due === undefined) this.dial();
    else this.#init.due();
  }

  /** Ends the current dial, link or backoff. */
  #replace(next: SupervisorState<Value, Reasons>, reason: CommonReason): void {
    const before = this.#current;
    // The state changes first, because closing a link calls its listener, which calls `lost()`.
    this.#current = next;
    if (before.state === "dialling") before.dial.abort();
    if (before.state === "linked") before.link.close(reason);
    if (before.state === "waiting") before.backoff.cancel();
  }
}
