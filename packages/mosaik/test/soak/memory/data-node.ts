// A data node that sends its invite, and then answers each message with its memory.
import { createNode } from "mosaik";
import { measureMemory } from "./plateau.ts";

process.on("disconnect", () => process.exit(0));
const node = await createNode(JSON.parse(process.argv[2] ?? ""));
process.on("message", () => process.send?.(measureMemory()));
process.send?.(node.invite());
