import { backoffMs, invariant, type PeerId, type Timer } from "@mosaik/primitives";
import { type FunctionsEnvironment, idleLinkMs, linkBackoff } from "../config.ts";
import { type FunctionLink, FunctionProtocol } from "../wire.ts";
import { OpenLink } from "./open-link.ts";

type LinkState =
  /** The next attempt is due at `retryAt`, in monotonic milliseconds. */
  | { readonly state: "closed"; readonly retryAt: number }
  | { readonly state: "opening" }
  | { readonly state: "open"; readonly link: OpenLink };

/**
 * The link from this node to a node that serves functions. It is reopened when needed, and all
 * calls to that node share it.
 */
export class HandlerLink {
  readonly peer: PeerId;
  readonly #environment: FunctionsEnvironment;
  readonly #onChange: () => void;
  readonly #abort = new AbortController();
  #state: LinkState = { state: "closed", retryAt: 0 };
  #retryTimer: Timer | undefined;
  #failures = 0;
  #usedAt = 0;

  /** `onChange` is called when the link has opened or ended, or may be opened again. */
  constructor(environment: FunctionsEnvironment, peer: PeerId, onChange: () => void) {
    this.peer = peer;
    this.#environment = environment;
    this.#onChange = onChange;
  }

  /** The link on which calls are started, while {@link isOpen} is true. */
  get current(): OpenLink {
    invariant(this.#state.state === "open", "calls start on open links");
    return this.#state.link;
  }

  /** True if calls can be started. */
  get isOpen(): boolean {
    return this.#state.state === "open" && this.#state.link.isReady;
  }

  /** True while the link is being opened. */
  get isOpening(): boolean {
    const state = this.#state;
    return state.state === "opening" || (state.state === "open" && state.link.isGreeting);
  }

  /** True while the link is being opened, unless the last attempt failed or the link was lost. */
  get isAboutToOpen(): boolean {
    return this.isOpening && this.#failures === 0;
  }

  /** True while there is no link. */
  get isClosed(): boolean {
    return this.#state.state === "closed";
  }

  /** True if the last attempt to open it failed, or if it was lost. */
  get hasFailed(): boolean {
    return this.isClosed && this.#failures > 0;
  }

  /** True if the link can be opened now, because no backoff is pending. */
  get isDue(): boolean {
    const { clock } = this.#environment.context;
    return this.#state.state === "closed" && clock.monotonic() >= this.#state.retryAt;
  }

  /** Calls on the current link that the handler has not answered. */
  get pending(): number {
    return this.#state.state === "open" ? this.#state.link.pending : 0;
  }

  /** The round-trip time, in milliseconds. */
  get rttMs(): number {
    return this.#state.state === "open" ? this.#state.link.rttMs : 0;
  }

  /** Opens the link, unless it is open or an attempt failed a moment ago. */
  connect(): void {
    if (!this.isDue) return;
    const { context } = this.#environment;
    const requestedAt = context.clock.monotonic();
    this.#state = { state: "opening" };
    context.open(FunctionProtocol, this.peer, { signal: this.#abort.signal }).then(
      (link) => this.#opened(link, requestedAt),
      (error: unknown) => {
        context.log.debug("a handler cannot be reached", { handler: this.peer, error });
        this.#ended();
      },
    );
  }

  /** Makes the next attempt due, because the handler has restarted. */
  retryNow(): void {
    if (this.#state.state !== "closed") return;
    this.#failures = 0;
    this.#state = { state: "closed", retryAt: 0 };
  }

  /** Closes the link if it had no call for a minute. Called once a minute. */
  closeIfIdle(now: number): void {
    if (this.#state.state !== "open") return;
    const { link } = this.#state;
    if (link.pending > 0) {
      this.#usedAt = now;
      // A streaming call can keep a link open for days, without any new call that would ask for the
      // clock.
      link.refreshClock(now);
    } else if (now - this.#usedAt >= idleLinkMs) link.close("idle");
  }

  /** Ends the link and its calls permanently. */
  close(): void {
    this.#abort.abort();
    if (this.#state.state === "open") this.#state.link.close("going-away");
    this.#retryTimer?.cancel();
  }

  #opened(opened: FunctionLink, requestedAt: number): void {
    if (this.#abort.signal.aborted) return opened.close("cancelled");
    const link = new OpenLink(this.#environment, opened, requestedAt, {
      changed: this.#onChange,
      answered: () => {
        this.#failures = 0; // not before: a handler with too many links closes them at once
      },
      // A retired link stays open for its calls, and closes itself after the last call.
      retired: (retired) => {
        if (this.#isCurrent(retired)) this.#ended();
      },
      ended: (ended, reason) => {
        if (!this.#isCurrent(ended)) return;
        this.#ended();
        if (reason.name === "idle") this.retryNow();
      },
    });
    this.#state = { state: "open", link };
    this.#usedAt = this.#environment.context.clock.monotonic();
    link.greet();
  }

  #isCurrent(link: OpenLink): boolean {
    return this.#state.state === "open" && this.#state.link === link;
  }

  /** Starts the backoff after the link has ended or has failed to open. */
  #ended(): void {
    const { clock, random } = this.#environment.context;
    const ms = backoffMs(linkBackoff, ++this.#failures, random);
    this.#state = { state: "closed", retryAt: clock.monotonic() + ms };
    this.#retryTimer?.cancel();
    if (this.#abort.signal.aborted) return;
    this.#retryTimer = clock.after(ms + 1, this.#onChange);
    this.#onChange();
  }
}
