import { libp2pTransport } from "../../src/libp2p/index.ts";
import { createEchoNode } from "./echo.ts";

/** A node in a process of its own, which tells its memory when asked. */
const node = await createEchoNode({
  transport: libp2pTransport({ listen: ["127.0.0.1:0"] }),
  secret: "9c41e7a05d3b86f2c0178e5fb6d2a394",
});
process.on("message", () => {
  globalThis.gc?.();
  process.send?.({ bytes: process.memoryUsage().rss, peers: node.connections.value.size });
});
process.send?.({ addresses: node.addresses });
