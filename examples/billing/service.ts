// What the API and the workers share: a node, a pool and the outbox.
import { createOutbox } from "@mosaik/adapters/postgres";
import { createNode, optionsFromEnv } from "mosaik";
import pg from "pg";
import { z } from "zod";
import { Failures, Invoices, Webhooks } from "./definitions.ts";

const { DATABASE_URL } = z.object({ DATABASE_URL: z.string() }).parse(process.env);

export const pool = new pg.Pool({ connectionString: DATABASE_URL });
// Without these listeners, a restart of PostgreSQL would end the process.
pool.on("error", console.error);
pool.on("connect", (client) => client.on("error", console.error));

export const node = await createNode({
  ...optionsFromEnv({ network: "billing" }),
  closeOnSignals: { beforeExit: () => pool.end() },
});
export const outbox = createOutbox(node);
export const invoices = await node.open(Invoices);
export const webhooks = await node.open(Webhooks);
await invoices.sendFailuresTo(Failures);

/** Runs a function in a transaction of PostgreSQL. */
export async function transaction<Value>(run: (tx: pg.PoolClient) => Promise<Value>) {
  const tx = await pool.connect();
  try {
    await tx.query("BEGIN");
    const value = await run(tx);
    await tx.query("COMMIT");
    return value;
  } catch (error) {
    await tx.query("ROLLBACK");
    throw error;
  } finally {
    tx.release();
  }
}
