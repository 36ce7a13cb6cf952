import type { Clock } from "@mosaik/primitives";
import { SharedPlaces } from "@mosaik/streams/advanced";
import type { CloseReason, Link, LinkListener } from "@mosaik/transport";
import { earlyRequestsMax, openTimeoutMs, readersMax } from "./config.ts";

/** The first message of a reader. */
type Open<Message> = Extract<Message, { readonly kind: "open" }>;

/**
 * Handles the first message of a reader: calls `opened` with the listener of its link, now or later, or closes the
 * link.
 */
type OpenHandler<Message, ReaderLink> = (
  link: ReaderLink,
  message: Open<Message>,
  opened: (reader: LinkListener<Message>) => void,
) => void;

/**
 * Acceptor of the readers of a protocol. It waits a limited time for the `open` message of each, and keeps the
 * messages after it until it is decided whether the reader may read.
 */
export class ReaderAcceptor<
  Message extends { readonly kind: string },
  ReaderLink extends Pick<Link<Message>, "peer" | "listen" | "close">,
> {
  readonly #clock: Clock;
  readonly #open: OpenHandler<Message, ReaderLink>;
  readonly #links = new SharedPlaces(readersMax);

  constructor(clock: Clock, open: OpenHandler<Message, ReaderLink>) {
    this.#clock = clock;
    this.#open = open;
  }

  accept(link: ReaderLink): void {
    if (!this.#links.take(link.peer)) return link.close("overloaded");
    const timer = this.#clock.after(openTimeoutMs, () => link.close("timeout"));
    let reader: LinkListener<Message> | undefined;
    let ended: CloseReason | undefined;
    let early: Message[] | undefined;
    const opened = (admitted: LinkListener<Message>): void => {
      timer.cancel();
      reader = admitted;
      if (ended !== undefined) return reader.closed(ended);
      for (const message of early ?? []) reader.message(message);
    };
    link.listen({
      message: (message) => {
        if (reader !== undefined) return reader.message(message);
        if (early !== undefined && early.length < earlyRequestsMax) return void early.push(message);
        if (!isOpen(message) || early !== undefined) return link.close("protocol-violation");
        early = [];
        this.#open(link, message, opened);
      },
      drained: () => reader?.drained?.(),
      closed: (reason) => {
        this.#links.release(link.peer);
        timer.cancel();
        ended = reason;
        reader?.closed(reason);
      },
    });
  }
}

function isOpen<Message extends { readonly kind: string }>(
  message: Message,
): message is Open<Message> {
  return message.kind === "open";
}
