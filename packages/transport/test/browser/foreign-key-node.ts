import { generateKeyPair } from "@libp2p/crypto/keys";
import { noise } from "@libp2p/noise";
import { webSockets } from "@libp2p/websockets";
import { yamux } from "@libp2p/yamux";
import { createLibp2p } from "libp2p";

// Nodes of libp2p whose keys are of types that mosaik does not use. It writes one line: their addresses, by type.
const addresses: Record<string, string[]> = {};
for (const type of ["secp256k1", "RSA"] as const) {
  const node = await createLibp2p({
    privateKey: await generateKeyPair(type),
    addresses: { listen: ["/ip4/127.0.0.1/tcp/0/ws"] },
    transports: [webSockets()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
  });
  addresses[type] = node
    .getMultiaddrs()
    .map((address) => address.toString().replace(/\/p2p\/.*/, ""));
}
process.stdout.write(`${JSON.stringify(addresses)}\n`);
process.stdin.resume(); // ends with its parent
process.stdin.on("end", () => process.exit());
