// A data node (`data FOLDER ADDRESS SEEDS…`) or a relay (`relay URL SEEDS…`), which the tests kill.
import { silentLogger } from "@mosaik/primitives";
import { createNode } from "mosaik";
import pg from "pg";
import { createOutbox } from "../../src/postgres/index.ts";

const [role, place = "", ...seeds] = process.argv.slice(2);
const common = { network: "outbox", mdns: false, log: silentLogger, seeds };
if (role === "data") {
  await createNode({ ...common, listen: seeds.splice(0, 1), founders: 3, dir: place });
} else {
  const node = await createNode({ ...common, listen: ["127.0.0.1:0"] });
  // The pool has no listener for errors, so an error that the relay lets through ends this process.
  const pool = new pg.Pool({ connectionString: place, application_name: `relay ${process.pid}` });
  createOutbox(node).relay(pool);
}
process.send?.("started");
