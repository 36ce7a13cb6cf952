import type { PeerId } from "@mosaik/primitives";
import { diagnosticsLimits } from "../config.ts";
import type { ServiceContext } from "../service.ts";
import { type DiagnosticsKeys, enterWith } from "./access.ts";
import { leastBytesOf, type Plain } from "./delta.ts";
import { type DiagnosticsLink, type DiagnosticsMessage, DiagnosticsProtocol } from "./wire.ts";

/** The way to the peer that a client inspects through this node. */
export interface Forwarding {
  send(message: DiagnosticsMessage): void;
  close(): void;
}

/**
 * Opens the diagnostics of a peer for a client that cannot reach it, and passes that peer's messages to the client.
 * The hello says so, and the peer then ignores all rights of this node.
 *
 * @param keys - The keys of this node that the client has proved to know too.
 * @throws the errors of `ServiceContext.open`.
 */
export async function forward(
  context: ServiceContext,
  client: DiagnosticsLink,
  peer: PeerId,
  keys: DiagnosticsKeys,
): Promise<Forwarding> {
  const link = await context.open(DiagnosticsProtocol, peer);
  const nonce = context.random.bytes(32);
  const toClient = passerTo(client);
  const toPeer = passerTo(link);
  link.listen({
    message(message) {
      if (message.kind !== "challenge") return toClient(message);
      const challenge = {
        scope: [context.networkId],
        dialler: context.peer,
        acceptor: peer,
        diallerNonce: nonce,
        acceptorNonce: message.nonce,
      };
      toPeer(enterWith(keys, challenge));
    },
    closed: ({ name, text }) => client.close(name === "refused" ? name : "going-away", text),
  });
  if (client.closed) link.close();
  else link.send({ kind: "hello", nonce, isForwarded: true });
  return { send: toPeer, close: () => link.close() };
}

/** The sender does not notice a slow reader, so that reader is cut off before messages pile up here. */
function passerTo(link: DiagnosticsLink): Forwarding["send"] {
  let unreadBytes = 0;
  return (message) => {
    unreadBytes = link.full ? unreadBytes + leastBytesOf(message as Plain) : 0; // it was decoded from CBOR
    if (unreadBytes > diagnosticsLimits.forwardedBytesMax) return link.close("overloaded");
    try {
      link.send(message);
    } catch {
      link.close("protocol-violation"); // our encoding of it may be larger than the sender's
    }
  };
}
