import { defineStream } from "mosaik";
import { composeNode, discovery, libp2pTransport, streams } from "mosaik/advanced";

/** A page that names the services that it uses. */
export async function join(invite: string): Promise<void> {
  const node = await composeNode({
    network: "example",
    seeds: [invite],
    transport: libp2pTransport(),
    services: { discovery: discovery(), streams: streams() },
  });
  for await (const tick of node.streams.consume(defineStream("ticks"))) {
    document.title = String(tick);
  }
}
