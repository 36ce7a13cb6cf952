// A data node with planted bugs: a write with the text "planted-exit" ends its process, and one with
// "planted-throw" makes its operation throw. After a message from its parent, a new epoch ends it too.

import { serialize } from "node:v8";
import { createNode } from "mosaik";
import { KeyspaceMachine } from "../../store/src/engine/machine.ts";
import { SizeCheck } from "../../store/src/engine/size-check.ts";
import { authorities } from "./authority.ts";

const { run } = SizeCheck.prototype;
SizeCheck.prototype.run = function (call) {
  const input = serialize(call.input);
  if (input.includes("planted-exit")) process.kill(process.pid, "SIGKILL");
  if (input.includes("planted-throw")) throw new Error("a planted bug");
  return run.call(this, call);
};

process.once("message", () => {
  const { apply } = KeyspaceMachine.prototype;
  KeyspaceMachine.prototype.apply = function (command, ...rest) {
    if (command.kind === "begin") process.kill(process.pid, "SIGKILL");
    return apply.call(this, command, ...rest);
  };
});

const [network = "", seed = "", dir = ""] = process.argv.slice(2);
process.on("disconnect", () => process.exit());
await createNode({
  network,
  seeds: [seed],
  listen: ["127.0.0.1:0"],
  dir,
  founders: 3,
  authorities,
});
