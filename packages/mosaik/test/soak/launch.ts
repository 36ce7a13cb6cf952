// The first module of a process.
import { runProcess } from "./child.ts";
import type { Launch } from "./messages.ts";

const launch: Launch = JSON.parse(process.argv[2] ?? "{}");
process.on("disconnect", () => process.exit(0));
process.stderr.on("error", () => {}); // its output is on the full disk, too

globalThis.plantedBug = launch.planted;
await runProcess(launch);
