import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { fileStorage } from "@mosaik/groups/node";
import { dataNode } from "@mosaik/keyspace";
import { sqliteEngine } from "@mosaik/keyspace/node";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { type DataNodePlace, dataNodesCount } from "../calls.ts";

/** Starts a data node that syncs what it confirms, and returns its address. */
export async function startDataNode({ addresses, directory }: DataNodePlace): Promise<string> {
  const node = await composeNode({
    network: "bench",
    seeds: addresses,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: {
      discovery: discovery(),
      groups: groups(),
      dataNode: dataNode({
        founders: dataNodesCount,
        storage: fileStorage(directory),
        engine: sqliteEngine,
      }),
    },
  });
  return node.addresses[0] ?? "";
}
