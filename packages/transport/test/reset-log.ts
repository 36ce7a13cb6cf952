// Runs before each test file that shares its process. Commands and inspectors switch the default log for the whole
// process, so this switches it back to errors and warnings.
import { libp2pLog } from "../src/libp2p/log.ts";

const log = libp2pLog();
const given = process.env["DEBUG"] ?? "";
if (log.namespaces !== given) log.namespaces = given || "mosaik:*:error,mosaik:*:warn";
