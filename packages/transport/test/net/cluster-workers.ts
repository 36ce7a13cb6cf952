// Three workers of `node:cluster`, each with a node that listens on any free port. Prints their ports as JSON.
import cluster from "node:cluster";
import { once } from "node:events";
import { composeNode } from "../../src/index.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";

if (cluster.isPrimary) {
  const workers = [1, 2, 3].map(() => cluster.fork());
  const told = await Promise.all(workers.map((worker) => once(worker, "message")));
  process.stdout.write(JSON.stringify(told.map(([ports]) => ports)));
  for (const worker of workers) worker.kill();
} else {
  const transport = libp2pTransport({ listen: ["127.0.0.1:0", "ws://127.0.0.1:0"] });
  const { addresses } = await composeNode({ network: "workers", transport, services: {} });
  process.send?.(addresses.map((address) => address.split("/")[4]));
}
