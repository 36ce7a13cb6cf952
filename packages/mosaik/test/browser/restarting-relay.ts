import { createNode } from "mosaik";

// A node with the same key at every start: node restarting-relay.ts PORT relay|plain
// It writes one line: its port.
const [port, role] = process.argv.slice(2);
const node = await createNode({
  network: "pages",
  secretKey: new Uint8Array(32).fill(1),
  listen: [`ws://127.0.0.1:${port}`],
  relay: role === "relay",
});
process.stdout.write(`${node.addresses[0]?.match(/\/tcp\/(\d+)/)?.[1]}\n`);
process.stdin.resume(); // ends when the parent process closes it
process.stdin.on("end", () => process.exit());
