// Node imports this module before the tests, and it breaks the rule whose position `MOSAIK_BROKEN_RULE` gives.
import { plant } from "@mosaik/simulator/plant";
import { brokenRules } from "./broken-rules.ts";

const position = process.env["MOSAIK_BROKEN_RULE"];
const broken = brokenRules[Number(position)];
if (broken === undefined) throw new RangeError(`no broken rule has the position ${position}`);
plant(broken.patches);
