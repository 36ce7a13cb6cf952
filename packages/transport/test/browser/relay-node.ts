import { libp2pTransport } from "@mosaik/transport/libp2p";
import { systemContext } from "../system-context.ts";

// A relay in a process of its own that admits everybody. It writes one line: who and where.
const transport = await libp2pTransport({ listen: ["ws://127.0.0.1:0"], relay: true })(
  systemContext("browser"),
);
await transport.start({
  connected: (connection) => connection.admitted(),
  opened: (_connection, channel) => channel.abort(),
  discovered: () => {},
});
const { peer, addresses } = transport;
process.stdout.write(`${JSON.stringify({ peer, addresses: addresses.value })}\n`);
process.stdin.resume(); // ends with its parent
process.stdin.on("end", () => process.exit());
