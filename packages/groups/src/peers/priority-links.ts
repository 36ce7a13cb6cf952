import { Deadline } from "@mosaik/primitives/internal";
import type { LinkListener, ServiceContext } from "@mosaik/transport";
import { bondLimits } from "../config.ts";
import type { BondMessage, GroupLink, GroupProtocol } from "../wire.ts";

interface PriorityLinksInit {
  readonly context: ServiceContext;
  readonly protocol: GroupProtocol;
  /** The bond's own link. */
  readonly main: GroupLink;
  /** The first message, by which the other end finds the bond. */
  readonly hello: () => BondMessage;
  readonly received: (frames: Uint8Array, count: number) => void;
}

/**
 * The links on which the urgent frames of a bond pass its full main link, one for each direction.
 *
 * At 1 Mbit/s, a single chunk or append takes longer than an election timeout. Nothing overtakes it on its own link,
 * but the links of a connection take turns. Most bonds are never full, so these links are opened on demand.
 */
export class PriorityLinks {
  readonly #init: PriorityLinksInit;
  #outbound: GroupLink | undefined;
  #inbound: GroupLink | undefined;
  /** The earliest time to open the outbound link. It is infinite while that link is opening or open. */
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(init: PriorityLinksInit) {
    this.#init = init;
  }

  /** The link to send on, once it is open. */
  get outbound(): GroupLink | undefined {
    return this.#outbound;
  }

  /** Opens the outbound link, unless it exists or has just failed. */
  open(): void {
    if (this.#outbound === undefined && this.#init.context.clock.monotonic() >= this.#notBeforeMs)
      void this.#open();
  }

  /** Takes the link that the other end has opened, and returns its listener. */
  accept(link: GroupLink): LinkListener<BondMessage> {
    this.#inbound?.close("duplicate");
    this.#inbound = link;
    return { message: this.#refuseMessage, data: this.#init.received, closed: () => {} };
  }

  close(): void {
    this.#outbound?.close();
    this.#inbound?.close();
  }

  async #open(): Promise<void> {
    const { context, protocol, main, hello } = this.#init;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    using deadline = new Deadline(context.clock, bondLimits.dialTimeoutMs);
    try {
      const link = await context.open(protocol, main.peer, { signal: deadline.signal });
      if (main.closed) return link.close();
      this.#outbound = link;
      link.listen({ message: this.#refuseMessage, closed: () => this.#lost() });
      link.send(hello());
    } catch (error) {
      context.log.debug("cannot open a priority link", { peer: main.peer, error });
      this.#lost();
    }
  }

  #lost(): void {
    this.#outbound = undefined;
    this.#notBeforeMs = this.#init.context.clock.monotonic() + bondLimits.priorityRetryMs;
  }

  readonly #refuseMessage = (): void =>
    this.#init.main.close("protocol-violation", "a message on a priority link");
}
