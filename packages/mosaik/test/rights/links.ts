import type { PeerId } from "@mosaik/primitives";
import type { Link, Protocol } from "@mosaik/transport";
import type { Scene, SceneNode } from "./scene.ts";

/** A link on which a visitor sends what it likes, with the messages that it has received. */
export interface RawLink<Message> {
  readonly link: Link<Message>;
  readonly received: readonly Message[];
}

/** Dials a node, whether or not it is in the visitor's catalog, and opens a link to it. */
export async function openRaw<Message>(
  visitor: SceneNode,
  protocol: Protocol<Message>,
  host: { readonly peer: PeerId; readonly addresses: readonly string[] },
): Promise<RawLink<Message>> {
  visitor.raw.setAddresses(host.peer, host.addresses);
  const link = await visitor.raw.open(protocol, host.peer);
  const received: Message[] = [];
  link.listen({ message: (message) => void received.push(message), closed: () => {} });
  return { link, received };
}

/** True if a node answers a message on a new link. */
export async function isAnswered<Message>(
  scene: Scene,
  opening: Promise<RawLink<Message>>,
  message: Message,
): Promise<boolean> {
  const { link, received } = await opening;
  link.send(message);
  await scene.comesTrue(() => received.length > 0 || link.closed);
  link.close();
  return received.length > 0;
}
