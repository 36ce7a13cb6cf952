import { dirname } from "node:path";
import { plantedBugsSuite } from "@mosaik/simulator/planted-bugs-suite";

await plantedBugsSuite(dirname(import.meta.dirname));
