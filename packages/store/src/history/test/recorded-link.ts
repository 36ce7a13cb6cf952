import type { CloseReason, Link } from "@mosaik/transport";

/** A link that records received messages and data and the close reason, and can reply to messages. */
export class RecordedLink<Message> {
  readonly messages: Message[] = [];
  bytes = 0;
  reason: CloseReason | undefined;
  readonly link: Link<Message>;

  constructor(link: Link<Message>, reply: (message: Message) => void = () => {}) {
    this.link = link;
    link.listen({
      message: (message) => {
        this.messages.push(message);
        reply(message);
      },
      data: (frames) => {
        this.bytes += frames.byteLength;
      },
      closed: (reason) => {
        this.reason = reason;
      },
    });
  }
}
