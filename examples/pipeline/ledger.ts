// The last stage as a process of its own: see docs/guides/pipelines.md.
import { createNode, optionsFromEnv } from "mosaik";
import { Pool } from "pg";
import { book, reject } from "./database.ts";
import { startLedger } from "./stages.ts";

const pool = new Pool({ connectionString: process.env["DATABASE_URL"] });
pool.on("error", (error) => console.error("an idle connection failed:", error.message));

const node = await createNode({ ...optionsFromEnv({ network: "bank" }), closeOnSignals: true });
startLedger(node, {
  book: (entries) => book(pool, entries),
  reject: (entry, error) => reject(pool, entry, error),
});
