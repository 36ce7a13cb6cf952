import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";
import { decodeFrame, type Frame } from "../../src/peers/frames.ts";
import type { RaftEntry } from "../../src/raft/log.ts";
import type { Message } from "../../src/raft/messages.ts";
import type { Item } from "./link-end.ts";

/** The frames on a link as readable text, one line each. */
export function describeItems(items: readonly Item[]): string[] {
  return items.flatMap((item) => {
    if (item.kind === "message") return []; // the handshake, and lists of bonds
    if (item.kind === "close") return [`closes the link: ${item.reason.name} ${item.reason.text}`];
    const bytes = item.frames.subarray(
      frameHeaderBytes,
      frameHeaderBytes + frameLength(item.frames, 0),
    );
    const frame = decodeFrame(bytes);
    return frame === undefined ? ["an invalid frame"] : [describeFrame(frame)];
  });
}

function describeFrame(frame: Frame): string {
  if (frame.kind === "raft") return describeMessage(frame.message);
  const { kind, ...rest } = frame;
  return `${kind} ${JSON.stringify(rest, (_, value: unknown) => (value instanceof Uint8Array ? `${value.byteLength} bytes` : value))}`;
}

/** A Raft message as one readable line. */
function describeMessage(message: Message): string {
  const { term } = message;
  switch (message.kind) {
    case "vote-request":
      return `${message.pre ? "pre-" : ""}vote-request for term ${term}, log ends ${message.lastIndex}/${message.lastTerm}${message.forced ? ", forced" : ""}`;
    case "vote-reply":
      return `${message.pre ? "pre-" : ""}vote-reply of term ${term}: ${message.granted ? "granted" : "denied"}`;
    case "append":
      return `append of term ${term} after ${message.prevIndex}/${message.prevTerm}: ${message.entries.map(position).join(" ") || "nothing"}, commit ${message.commit}${message.answered ? "" : ", no reply expected"}`;
    case "append-reply":
      return message.accepted
        ? `append-reply of term ${term}: has ${message.index}`
        : `append-reply of term ${term}: rejects ${message.index}, try ${message.hintIndex}/${message.hintTerm}`;
    case "snapshot":
      return `snapshot of term ${term} up to ${message.meta.index}/${message.meta.term}`;
    default: {
      const { kind, instance: _, term: __, ...rest } = message;
      return `${kind} of term ${term} ${JSON.stringify(rest)}`;
    }
  }
}

function position({ index, term, kind, configuration }: RaftEntry): string {
  const members = configuration?.members.map(({ id, voting }) => (voting ? id : `(${id})`));
  return `${index}/${term}${kind === "noop" ? " no-op" : ""}${members ? ` [${members}]` : ""}`;
}
