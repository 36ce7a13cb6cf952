import { openSync, writeSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { join } from "node:path";
import { decodeHex, seededRandom } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { Dice } from "@mosaik/simulator/dice";
import { blockFiles, checkpointFiles } from "@mosaik/store/history/node";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { services } from "../audit.ts";
import type { Command } from "../events.ts";
import type { Role } from "../plan.ts";
import { Program } from "../program.ts";

/*
 * One process of a story, with real sockets and files. It ends when its channel to the parent closes.
 */

/** The argument of this program, as JSON. */
export interface ChildInit {
  readonly process: number;
  readonly life: number;
  readonly seed: number;
  readonly roles: readonly Role[];
  readonly network: string;
  readonly secretKey: string;
  readonly address: string;
  readonly seeds: readonly string[];
  readonly directory: string;
  /** The file to which all processes append their events. */
  readonly journal: string;
}

const init: ChildInit = JSON.parse(process.argv[2] ?? "{}");
process.on("disconnect", () => process.exit(0));

const journal = openSync(init.journal, "a");
const node = await composeNode({
  network: init.network,
  seeds: init.seeds,
  secretKey: decodeHex(init.secretKey),
  transport: libp2pTransport({ listen: [init.address] }),
  services: services(),
});
const program = new Program(
  {
    process: init.process,
    life: init.life,
    node,
    clock: systemClock,
    dice: new Dice(seededRandom(init.seed)),
    blocks: blockFiles(join(init.directory, "history")),
    checkpoints: checkpointFiles(join(init.directory, "views")),
    // A synchronous append is there even if the process is killed next, and puts the events of all processes in order.
    report: (event) => void writeSync(journal, `${JSON.stringify([event, Date.now()])}\n`),
  },
  init.roles,
);

process.on("message", (message: Command | "close") => {
  if (message === "close") void program.close().then(() => process.exit(0));
  else program.obey(message);
});
flushCompileCache(); // a killed process leaves none by itself
process.send?.("started");
