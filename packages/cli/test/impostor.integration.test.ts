import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ed25519 } from "@mosaik/primitives/system";
import { LogNamespacesAction } from "@mosaik/transport/internal";
import { createNode, defineMap, silentLogger } from "mosaik";
import { issueRevocation, issueTicket } from "mosaik/tickets";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { FollowedNetwork } from "../src/inspector/followed-network.ts";
import { nodeProcedures } from "../src/inspector/procedures/nodes.ts";
import { type InvokeOptions, invoke } from "./invoke.ts";

const network = "impostor";
const Salaries = defineMap("salaries", { schema: z.number() });
const issuerKey = Buffer.alloc(32, 1);
const issuer = ed25519.identity(issuerKey).peer;

/** Starts a data node that checks no tickets itself, and so starts without `keep:data` too. */
async function startDataNode(name: string, grants: "keep:data"[]) {
  const secretKey = Buffer.alloc(32, name);
  const { peer } = ed25519.identity(secretKey);
  const claims = { network, peer, class: "join", grants };
  const { ticket } = await issueTicket({ secretKey: issuerKey, ...claims });
  return createNode({
    network,
    secretKey,
    tickets: [ticket],
    authorities: [issuer],
    tags: [`name=${name}`],
    data: "memory",
    founders: 1,
    listen: ["127.0.0.1:0"],
    mdns: false,
    log: silentLogger,
  });
}

/** Returns a path for a backup, and a function that runs a command as the issuer. */
function setUpOperator(options: InvokeOptions = {}, admit = ["--admit", issuer]) {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-impostor-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [keyFile, backup] = [join(folder, "issuer"), join(folder, "backup")];
  writeFileSync(keyFile, issuerKey.toString("hex"), { mode: 0o600 });
  const flags = ["--network", network, ...admit, "--authority-key", keyFile];
  const run = ({ addresses }: { addresses: readonly string[] }, ...command: string[]) =>
    invoke([...command, ...flags, "--authority", issuer, "--seed", addresses[0] ?? ""], options);
  return { backup, run };
}

test("a backup is sent only to a peer that may keep data", async () => {
  const { backup, run } = setUpOperator();
  await using db = await startDataNode("db", ["keep:data"]);
  await using laptop = await startDataNode("laptop", []);
  const [real, stolen] = await Promise.all([db.open(Salaries), laptop.open(Salaries)]);
  await real.set("ann", 7);
  expect(await run(db, "data", "backup", backup)).toMatchObject({ exitCode: 0 });

  const asData = await run(laptop, "data", "restore", backup, "--yes");
  expect(asData.err).toContain('no running data node; laptop lacks the grant "keep:data"');
  const asGroup = await run(laptop, "groups", "restore", "mosaik/keyspace", backup, "--yes");
  expect(asGroup.err).toContain("no group 'mosaik/keyspace'");
  expect(await stolen.get("ann")).toBeUndefined();
  expect(await run(db, "data", "restore", backup, "--yes")).toMatchObject({ exitCode: 0 });
});

test("a restore without --admit warns that it has not checked the receiver's tickets", async () => {
  const { backup, run } = setUpOperator({}, []);
  await using db = await startDataNode("db", ["keep:data"]);
  await db.open(Salaries);
  await run(db, "data", "backup", backup);
  expect((await run(db, "data", "restore", backup)).err).toContain(
    `will be sent to db (${db.peer}), whose tickets are checked only with --admit`,
  );
});

test("a backup is not sent to a peer that lost its grant while the question was open", async () => {
  await using db = await startDataNode("db", []);
  const signed = { secretKey: issuerKey, network };
  const { ticket } = await issueTicket({
    ...signed,
    peer: db.peer,
    class: "join",
    grants: ["keep:data"],
  });
  db.discovery.addTicket(ticket);
  const asked = Promise.withResolvers<void>();
  async function* answer() {
    await asked.promise;
    await db.revoke(issueRevocation({ ...signed, ticket }));
    yield "y\n";
  }
  const { backup, run } = setUpOperator({
    columns: 200,
    isInteractive: true,
    input: answer(),
    onErr: (text) => text.includes("[y/N]") && asked.resolve(),
  });
  const salaries = await db.open(Salaries);
  await salaries.set("ann", 7);
  expect(await run(db, "data", "backup", backup)).toMatchObject({ exitCode: 0 });
  await salaries.set("ann", 8);

  expect((await run(db, "data", "restore", backup)).err).toContain(
    'db has lost the grant "keep:data"',
  );
  expect(await salaries.get("ann")).toBe(8);
});

test("the inspector acts on a connection of its own if the open one is forwarded", async () => {
  const secret = "acf34345b4d512bec12999285075b726";
  const options = { network, secret, listen: ["127.0.0.1:0"], mdns: false };
  await using target = await createNode(options);
  await using forwarder = await createNode({ ...options, seeds: target.addresses });
  await using node = await createNode({ ...options, seeds: forwarder.addresses });
  await node.discovery.when.discovered({ atLeast: 2 });
  await using forwarded = await node.diagnostics.inspect(target.peer, { via: forwarder.peer });
  expect(forwarded.mayAct).toBe(false);

  const { name, version } = LogNamespacesAction;
  const acting = nodeProcedures["node.act"].run(
    { peer: target.peer, name, version, input: { namespaces: "" } },
    {
      node,
      readKey: undefined,
      signal: new AbortController().signal,
      inspectionOf: () => forwarded,
    },
  );
  await expect(acting).resolves.toEqual({ namespaces: "" });
});

test("the inspector passes on no claim of a peer that may not keep data", async () => {
  await using laptop = await startDataNode("laptop", []);
  await laptop.open(Salaries);
  await using node = await createNode({
    network,
    grants: {},
    listen: [],
    seeds: laptop.addresses,
    log: silentLogger,
  });
  const followed = new FollowedNetwork(node, undefined, silentLogger);
  onTestFinished(() => followed.close());
  const state = () => followed.peers.get(laptop.peer);
  await expect.poll(() => state()?.sections.get("groups")?.value).toEqual({});
  expect(state()?.access).toMatchObject({ sections: expect.not.arrayContaining(["keyspace"]) });
  expect(state()?.entry.offers).not.toHaveProperty("keyspace");
});
