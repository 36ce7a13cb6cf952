// The first module of a process.
import type { Launch } from "./messages.ts";

const launch: Launch = JSON.parse(process.argv[2] ?? "{}");
process.on("disconnect", () => process.exit(0));
process.stderr.on("error", () => {}); // its output is on the full disk, too

if (launch.planted !== undefined) {
  const { plant } = await import("@mosaik/simulator/plant");
  plant(launch.planted); // a client may never load the patched file, so main.ts checks that the patches fit
}
const { runProcess } = await import("./child.ts");
await runProcess(launch);
