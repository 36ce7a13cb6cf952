import { type BindOptions, createOutbox } from "@mosaik/adapters/postgres";
import { isMosaikError } from "@mosaik/primitives";
import type { ActFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError, messageOf } from "../errors.ts";
import { withNode } from "../network/join.ts";
import { confirm } from "../output/confirm.ts";
import { Printer } from "../output/printer.ts";

/** Options of `outbox bind`. */
export type BindFlags = ActFlags & {
  readonly databaseUrl?: string | undefined;
  readonly table?: string | undefined;
  readonly waitingRows?: BindOptions["waitingRows"];
};

/** Gives an outbox table to the data of the network. */
export async function bindOutbox(environment: Environment, options: BindFlags): Promise<void> {
  const { databaseUrl = environment.env["DATABASE_URL"], table = "mosaik.outbox" } = options;
  const printer = new Printer(environment, options);
  if (!databaseUrl) {
    const hint = "set DATABASE_URL, or add --database-url";
    throw new CliError("USAGE", "no database given", { hint });
  }
  const pg = await loadPg();
  // The URL may have a password, so only these parts of it are shown.
  const { host, port, database } = new pg.Client(databaseUrl);
  const place = `${table} in ${host}:${port}/${database}`;
  await withNode(environment, options, async (session) => {
    const { network } = session.node;
    const outbox = createOutbox(session.node, { table });
    const { waitingRows } = options;
    const discards = waitingRows === "discard";
    const question = `give ${place} to the network '${network}'? Its waiting rows will be ${discards ? "deleted for good" : "delivered there"}, and every other network will be refused`;
    await confirm(environment, options, question);
    const pool = new pg.Pool({ connectionString: databaseUrl });
    try {
      const found = await outbox.bind(pool, { waitingRows, signal: session.deadline });
      const text = `${place} now belongs to the data of '${network}' (before: '${found.formerNetwork}'; ${discards ? "discarded" : "waiting"} rows: ${found.waitingRows})`;
      printer.one({ table, network, ...found }, () => [[{ text }]]);
    } catch (cause) {
      if (isMosaikError(cause, "INVALID_CONFIG")) {
        const hint = "discard the rows only if the original database delivers them";
        throw new CliError(cause.code, cause.message, { hint });
      }
      if (isMosaikError(cause)) throw cause;
      // A connection that was refused at several addresses fails with an `AggregateError` that has no message.
      const reason = messageOf(cause instanceof AggregateError ? cause.errors[0] : cause);
      const hint = "check the URL and its user's privileges, and run the command again";
      throw new CliError("UNAVAILABLE", `${place} could not be bound: ${reason}`, { cause, hint });
    } finally {
      await pool.end();
    }
  });
}

/** Every project with a relay has `pg`, and no other command needs it, so it is an optional peer dependency. */
async function loadPg() {
  try {
    return (await import("pg")).default;
  } catch (cause) {
    const hint = "install pg beside @mosaik/cli: npm install pg";
    throw new CliError("USAGE", "this command needs the package pg", { cause, hint });
  }
}
