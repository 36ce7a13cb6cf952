// The Node.js version of `#platform`. `../browser.ts` exports the same names.
export { fileStorage } from "@mosaik/groups/node";
export { localKey } from "@mosaik/primitives/internal/node";
export { sqliteEngine } from "@mosaik/store/node";
export { closeOnSignals } from "../shutdown/signals.ts";
export { openDataFolder } from "./data-folder.ts";
export { joinRule } from "./join-rule.ts";
export { registerDataNode } from "./local-data-nodes.ts";
export { Rendezvous } from "./rendezvous.ts";
