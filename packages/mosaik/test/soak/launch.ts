// The first module of a process.
import type { Launch } from "./messages.ts";
import { useRelease } from "./release.ts";

const launch: Launch = JSON.parse(process.argv[2] ?? "{}");
process.on("disconnect", () => process.exit(0));
process.stderr.on("error", () => {}); // its output is on the full disk, too

useRelease(launch.release);
const { runProcess } = await import("./child.ts");
await runProcess(launch);
