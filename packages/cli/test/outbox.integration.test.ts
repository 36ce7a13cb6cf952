import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createOutbox, outboxSql } from "@mosaik/adapters/postgres";
import { silentLogger } from "@mosaik/primitives";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode, defineQueue } from "mosaik";
import pg from "pg";
import { expect, test } from "vitest";
import { z } from "zod";
import { postgresVersion, startPostgres } from "../../adapters/test/postgres/server.ts";
import { invoke } from "./invoke.ts";
import { golden } from "./transcript.ts";

const Mails = defineQueue("mails", { schema: z.string() });

test.skipIf(postgresVersion() === undefined)(
  "outbox bind gives a table and its rows to the network, after a confirmation",
  { timeout: 240_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const folder = mkdtempSync(join(tmpdir(), "mosaik-outbox-"));
    const reaper = createProcessReaper("the server of outbox bind", folder);
    stack.defer(() => reaper.close());
    const server = await startPostgres(folder, reaper);
    stack.defer(() => server.stop());
    const pool = new pg.Pool({ connectionString: server.url });
    stack.defer(() => pool.end());
    const options = { mdns: false, log: silentLogger, listen: ["127.0.0.1:0"] };
    const node = stack.use(await createNode({ network: "shop", data: "memory", ...options }));

    const command = ["outbox", "bind", "-n", "shop", "-s", node.invite()];
    const bind = (...given: string[]) =>
      invoke([...command, ...given], { env: { DATABASE_URL: server.url } });
    expect((await invoke(command)).err).toContain("set DATABASE_URL");
    expect((await bind("--yes")).err).toContain("the table mosaik.outbox does not exist");
    const unreachable = await bind("--yes", "--database-url", "postgres://a:hidden@127.0.0.1:1/b");
    expect(unreachable.err).toContain("127.0.0.1:1/b could not be bound: connect ECONNREFUSED");
    expect(unreachable.err).not.toContain("hidden");

    await pool.query(outboxSql());
    const { data, lead, discovery } = node;
    const client = await pool.connect();
    await client.query("BEGIN");
    await createOutbox({ network: "former", data, lead, discovery }).add(client, Mails, "ann");
    await client.query("COMMIT");
    client.release();
    createOutbox(node).relay(pool);
    expect((await bind()).err).toContain("a confirmation is needed");

    const bound = await bind("--yes", "--json");
    expect(JSON.parse(bound.out)).toMatchObject({
      network: "shop",
      formerNetwork: "former",
      waitingRows: 1,
    });
    const mails = await node.open(Mails);
    await expect.poll(() => mails.counts(), { timeout: 40_000 }).toMatchObject({ waiting: 1 });

    await expect.poll(async () => (await pool.query("SELECT FROM mosaik.outbox")).rowCount).toBe(0);
    const site = { nodes: [], join: command.slice(2) };
    const again = { args: ["outbox", "bind", "--yes"], env: { DATABASE_URL: server.url } };
    await golden(site, "outbox-bind", again, ["outbox", "bind"]);

    await pool.query(`UPDATE mosaik.outbox_owner SET location = 'another server';
      INSERT INTO mosaik.outbox (target, payload) VALUES ('mails', 'x')`);
    expect((await bind("--yes")).err).toContain("--waiting-rows");
    expect((await bind("--yes", "--waiting-rows", "discard")).out).toContain('"waitingRows":1');
    expect((await pool.query("SELECT FROM mosaik.outbox")).rowCount).toBe(0);
  },
);
