import { join } from "node:path";
import { plantedBugsSuite } from "@mosaik/simulator/planted-bugs-suite";

await plantedBugsSuite(join(import.meta.dirname, "../.."));
