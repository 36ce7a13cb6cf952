import { LinkSupervisor } from "@mosaik/discovery/internal";
import type { PeerId } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { type FunctionsEnvironment, linkBackoff } from "../config.ts";
import type { FunctionId } from "../define-function.ts";
import { type FunctionLink, type FunctionMessage, FunctionProtocol } from "../wire.ts";
import { OpenLink } from "./open-link.ts";

/**
 * The link from this node to a node that serves functions. It is reopened when needed, and all
 * calls to that node share it.
 */
export class HandlerLink {
  readonly peer: PeerId;
  readonly #environment: FunctionsEnvironment;
  readonly #onChange: () => void;
  readonly #supervisor: LinkSupervisor<FunctionMessage>;
  #link: OpenLink | undefined;
  #dialledAt = 0;

  /** `onChange` is called when the link has opened or ended, or may be opened again. */
  constructor(environment: FunctionsEnvironment, peer: PeerId, onChange: () => void) {
    this.peer = peer;
    this.#environment = environment;
    this.#onChange = onChange;
    this.#supervisor = new LinkSupervisor(environment.context, {
      protocol: FunctionProtocol,
      peer,
      backoff: linkBackoff,
      opened: (link) => this.#opened(link),
      unreachable: onChange,
      due: onChange, // only a call opens the link again
    });
  }

  /** The link on which calls are started, while {@link isOpen} is true. */
  get current(): OpenLink {
    invariant(this.#link !== undefined, "calls start on open links");
    return this.#link;
  }

  /** True if calls can be started. */
  get isOpen(): boolean {
    return this.#link?.isReady === true;
  }

  /** True while the link is being opened. */
  get isOpening(): boolean {
    return this.#supervisor.state === "dialling" || this.#link?.isGreeting === true;
  }

  /** True while the link is being opened, unless the last attempt failed or the link was lost. */
  get isAboutToOpen(): boolean {
    return this.isOpening && this.#supervisor.failures === 0;
  }

  /** True while there is no link. */
  get isClosed(): boolean {
    return this.#link === undefined && !this.isOpening;
  }

  /** True if the last attempt to open it failed, or if it was lost. */
  get hasFailed(): boolean {
    return this.isClosed && this.#supervisor.failures > 0;
  }

  /** True if the link can be opened now, because no backoff is pending. */
  get isDue(): boolean {
    return this.#supervisor.state === "idle";
  }

  /** Calls on the current link that the handler has not answered. */
  get pending(): number {
    return this.#link?.pending ?? 0;
  }

  /** See {@link OpenLink.loadFor}. */
  loadFor(id: FunctionId): number {
    return this.#link?.loadFor(id) ?? 0;
  }

  /** The round-trip time, in milliseconds. */
  get rttMs(): number {
    return this.#link?.rttMs ?? 0;
  }

  /** Opens the link, unless it is open or an attempt failed a moment ago. */
  connect(): void {
    if (!this.isDue) return;
    this.#dialledAt = this.#environment.context.clock.monotonic();
    this.#supervisor.dial();
  }

  /** Makes the next attempt due, because the handler has restarted. */
  retryNow(): void {
    this.#supervisor.retryNow();
  }

  /** See {@link OpenLink.closeIfIdle}. */
  closeIfIdle(now: number): void {
    this.#link?.closeIfIdle(now);
  }

  /** Ends the link and its calls permanently. */
  close(): void {
    this.#supervisor.close("going-away");
  }

  #opened(opened: FunctionLink): void {
    const link = new OpenLink(this.#environment, opened, this.#dialledAt, {
      changed: this.#onChange,
      answered: () => this.#supervisor.answered(),
      // A retired link stays open for its calls, and closes itself after the last call.
      retired: (retired) => {
        if (retired === this.#link) this.#lost(opened);
      },
      ended: (ended, reason) => {
        if (ended !== this.#link) return;
        this.#lost(opened);
        if (reason.name === "idle") this.retryNow();
      },
    });
    this.#link = link;
    link.greet();
  }

  #lost(link: FunctionLink): void {
    this.#link = undefined;
    this.#supervisor.lost(link);
    this.#onChange();
  }
}
