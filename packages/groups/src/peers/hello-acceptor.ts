import type { Clock, PeerId } from "@mosaik/primitives";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { bondLimits } from "../config.ts";
import type { BondMessage, GroupLink } from "../wire.ts";

type Listener = LinkListener<BondMessage>;
type BondHello = Extract<BondMessage, { kind: "hello" }>;

/**
 * The acceptor of inbound links: waits, for a limited time, until each says which group it is for.
 */
export class HelloAcceptor {
  readonly #clock: Clock;
  readonly #welcome: (link: GroupLink, hello: BondHello) => Listener | undefined;
  /** The links that have not said hello, counted per peer, so that one peer cannot take the places of the others. */
  readonly #pending = new Map<PeerId, number>();

  /** `welcome` returns the next listener, or `undefined` if it closes the link. */
  constructor(clock: Clock, welcome: (link: GroupLink, hello: BondHello) => Listener | undefined) {
    this.#clock = clock;
    this.#welcome = welcome;
  }

  accept(link: GroupLink): void {
    const { peer } = link;
    const pending = this.#pending.get(peer) ?? 0;
    if (pending >= bondLimits.pendingMax) return link.close("overloaded");
    this.#pending.set(peer, pending + 1);
    let isPending = true;
    let ended: CloseReason | undefined;
    const timer = this.#clock.after(bondLimits.handshakeTimeoutMs, () => link.close("timeout"));
    const introduced = (): void => {
      if (!isPending) return;
      isPending = false;
      timer.cancel();
      const left = (this.#pending.get(peer) ?? 0) - 1;
      if (left > 0) this.#pending.set(peer, left);
      else this.#pending.delete(peer);
    };
    const first: Listener = {
      message: (message) => {
        if (message.kind !== "hello") return link.close("protocol-violation");
        introduced();
        const next = this.#welcome(link, message);
        Object.assign(first, next); // it gets all further calls
        if (ended !== undefined) next?.closed(ended); // it closed before
      },
      data: () => link.close("protocol-violation", "data before the handshake was complete"),
      closed: (reason) => {
        introduced();
        ended = reason;
      },
    };
    link.listen(first);
  }
}
