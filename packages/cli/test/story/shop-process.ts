// A program of the shop in a process of its own, so that it can be killed.

import { flushCompileCache } from "node:module";
import { startProgram } from "./shop.ts";

const { node } = await startProgram(JSON.parse(process.argv[2] ?? ""));
process.on("disconnect", () => process.exit());
process.on("message", async (lock: string) => {
  await node.lock(lock);
  process.send?.({ kind: "locked" });
});
process.send?.({ kind: "started", peer: node.peer, address: node.addresses[0] });
flushCompileCache(); // The next process loads the compiled code.
