import { defineMap } from "mosaik";
import { composeNode, discovery, keyspaceClient, libp2pTransport } from "mosaik/advanced";
import * as v from "valibot";

/** A page that is only a client of the key space. */
export async function join(invite: string): Promise<void> {
  const node = await composeNode({
    network: "example",
    seeds: [invite],
    transport: libp2pTransport(),
    services: { discovery: discovery(), ...keyspaceClient() },
  });
  const visits = await node.open(defineMap("visits", { schema: v.number() }));
  document.title = String(await visits.increment(location.pathname));
}
