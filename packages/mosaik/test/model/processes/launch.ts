// The first module of a process. A bug must be planted before the sources are loaded.
import { plant } from "../../../../groups/test/plant.ts";
import { mutants, plantable } from "../mutants.ts";
import type { Launch } from "./messages.ts";

const launch: Launch = JSON.parse(process.argv[2] ?? "{}");
process.on("disconnect", () => process.exit(0));
process.stderr.on("error", () => {}); // its output is on the full disk, too

const bug = mutants.find(({ name }) => name === launch.planted);
const checkPlanted = bug && plant(bug.patches, plantable);
const { runProcess } = await import("./child.ts");
checkPlanted?.();
await runProcess(launch);
