// Commands that run in the environment or the folder of a node, as with `kubectl exec`.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { discovery } from "@mosaik/discovery";
import { issueTicket, jwtTickets } from "@mosaik/discovery/tickets";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import { composeNode, diagnostics } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { decodeJwt } from "jose";
import { createNode, silentLogger } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { processEnvironment } from "../src/environment.ts";
import { baseInit } from "../src/network/join.ts";
import { invoke } from "./invoke.ts";

const network = "beside";
const local = { network, listen: ["127.0.0.1:0"], mdns: false, log: silentLogger };
const issuerKey = systemRandom.bytes(32);
const issuer = ed25519.identity(issuerKey).peer;

/** A folder with the issuer's key, and a way to run commands in it. */
function machine() {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-beside-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const save = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  save("issuer", encodeHex(issuerKey));
  const shared = { XDG_CONFIG_HOME: cwd, MOSAIK_NETWORK: network, MOSAIK_TIMEOUT: "2m" };
  const run = (line: string, env: Record<string, string> = {}) =>
    invoke(line.split(" "), { cwd, env: { ...shared, ...env } });

  async function enrol(name: string) {
    const secretKey = systemRandom.bytes(32);
    const { peer } = ed25519.identity(secretKey);
    const { ticket } = await issueTicket({ secretKey: issuerKey, network, peer, class: "join" });
    save(name, encodeHex(secretKey));
    save(`${name}.ticket`, ticket);
    return { secretKey, tickets: [ticket], admit: jwtTickets({ issuer, class: "join" }) };
  }
  return { save, run, enrol };
}

test.each(["environment", "config file"])(
  "a command takes neither the identity nor the port of the node in its %s",
  async (source) => {
    const { save, run, enrol } = machine();
    await using server = await createNode({ ...local, ...(await enrol("server")) });
    const [address = ""] = server.addresses;
    const listen = `0.0.0.0:${/tcp\/(\d+)/.exec(address)?.[1]}`;
    const env = { MOSAIK_SEED: address, MOSAIK_ADMIT: issuer };
    if (source === "environment") {
      Object.assign(env, {
        MOSAIK_KEY_FILE: "server",
        MOSAIK_TICKET_FILE: "server.ticket",
        MOSAIK_LISTEN: listen,
        MOSAIK_ANNOUNCE: address,
        MOSAIK_TAG: "api",
      });
    } else {
      const files = { keyFile: "server", ticketFile: "server.ticket" };
      save(
        "mosaik.config.json",
        JSON.stringify({ ...files, listen, announce: address, tag: "api" }),
      );
    }

    expect((await run("config show", env)).out).not.toMatch(/"(listen|announce|tag|\w+File)"/);
    const refused = await run("status", env);
    expect(refused).toMatchObject({ exitCode: 6, err: expect.stringContaining("your own key") });
    expect((await run("doctor", env)).out).toMatch(/your own key.*perhaps by the node/);

    await enrol("admin");
    const own = "--key-file admin --ticket-file admin.ticket";
    await run(`context add admin --network ${network} --seed ${address} --timeout 2m ${own}`);
    const worked = { exitCode: 0, err: "" };
    expect(await run(`status ${own}`, env)).toMatchObject(worked);
    expect(await run("status --context admin", env)).toMatchObject(worked);
    expect(await run("context validate admin --connect", env)).toMatchObject(worked);
    expect(await run("doctor", { ...env, MOSAIK_AUTHORITY_KEY: "issuer" })).toMatchObject({
      ...worked,
      out: expect.stringContaining(`listens on ${listen}`),
    });
    expect(server.discovery.duplicate.value).toBeUndefined();
  },
);

test("the doctor reports the settings with which the node could not start", async () => {
  await using seed = await createNode(local);
  await using stranger = await createNode({ ...local, network: "other" });
  const { out } = await machine().run(`doctor --seed ${seed.addresses[0]}`, {
    MOSAIK_LISTEN: `127.0.0.1:${/tcp\/(\d+)/.exec(`${stranger.addresses}`)?.[1]}`,
    MOSAIK_KEY_FILE: "missing",
    MOSAIK_TICKET_FILE: "missing",
    MOSAIK_ANNOUNCE: "db-1",
    MOSAIK_DIR: "issuer/data",
  });
  const findings: { level: string }[] = JSON.parse(out).findings;
  expect(findings.filter(({ level }) => level === "fail")).toMatchObject([
    { remedy: "correct MOSAIK_TICKET_FILE" },
    { remedy: "correct MOSAIK_KEY_FILE" },
    { remedy: "correct MOSAIK_ANNOUNCE" },
    { check: "disk" },
    { check: "listen", text: expect.stringContaining("is in use") },
  ]);
});

test("neither a variable nor the config file confirms a command", async () => {
  const { save, run } = machine();
  save("mosaik.config.json", JSON.stringify({ yes: true }));
  await run("context add kept");
  expect((await run("context remove kept", { MOSAIK_YES: "true" })).err).toContain("--yes");
});

test("the quota of a data node does not end up in a ticket", async () => {
  const env = { MOSAIK_QUOTA: "20G", MOSAIK_ISSUER_KEY: "issuer" };
  const { out } = await machine().run(`tickets issue --class join --sub ${issuer}`, env);
  expect(decodeJwt(out.trim())).not.toHaveProperty("limits");
});

test.each([
  [{ MOSAIK_BEHIND_PROXY: "false" }, "allowed"],
  [{ MOSAIK_BEHIND_PROXY: "true" }, "NOT_ALLOWED"],
  [{ MOSAIK_AUTHORITY: issuer }, "NOT_ALLOWED"],
  [{ MOSAIK_AUTHORITY: issuer, MOSAIK_TRUST_LOOPBACK: "true" }, "allowed"],
])("with %j, inspecting over loopback is %s", async (env, expected) => {
  const stop = new AbortController();
  const started = Promise.withResolvers<string>();
  const running = invoke(["node", "--network", network], {
    env: { ...env, MOSAIK_TAG: "name=db-1" },
    signal: stop.signal,
    onOut: started.resolve,
  });
  onTestFinished(async () => {
    stop.abort();
    await running;
  });
  const { name, invite } = JSON.parse(await started.promise);
  expect(name).toBe("db-1");
  // Unlike a node from createNode, this visitor lacks the key that the programs of one user share.
  await using visitor = await composeNode({
    network,
    transport: libp2pTransport({ listen: [], mdns: false }),
    services: { diagnostics: diagnostics() },
  });
  const outcome = await visitor.diagnostics.inspect(await visitor.connect(invite)).then(
    () => "allowed",
    (error) => error.code,
  );
  expect(outcome).toBe(expected);
});

test("a node behind a proxy refuses to trust local addresses", async () => {
  const { exitCode, err } = await machine().run("node --behind-proxy --trust-loopback");
  expect(exitCode).toBe(2);
  expect(err).toContain("every visitor of the proxy");
});

test("the user of a node with an authority reads it, even with another read key", async () => {
  await using node = await createNode({ ...local, authorities: [issuer] });
  const env = { MOSAIK_READ_KEY: "7d1b6a0c93e54f28b7a1c4d0e9f35a62" };
  const { exitCode, out } = await machine().run(`status --json --seed ${node.addresses[0]}`, env);
  expect([exitCode, JSON.parse(out).problems]).toEqual([0, []]);
});

test("a command that has only a local address is told which option lets it in", async () => {
  // A composed node does not know the key of its user, like a node without a writable home directory.
  await using node = await composeNode({
    network,
    authorities: [issuer],
    transport: libp2pTransport({ listen: local.listen, mdns: false }),
    services: { discovery: discovery(), diagnostics: diagnostics() },
  });
  const { err } = await machine().run(`status --seed ${node.addresses[0]}`);
  expect(err).toContain("`diagnostics: { loopback: true }` (--trust-loopback)");
});

test("the verbosity that MOSAIK_VERBOSE=0 gives turns no logs on", async () => {
  const environment = processEnvironment(new AbortController().signal);
  const namespacesOf = async (flags: object): Promise<unknown> =>
    Object((await baseInit(environment, { network, color: false, ...flags })).log).namespaces;
  const usual = await namespacesOf({});
  expect(await namespacesOf({ verbose: 0 })).toBe(usual);
});
