import { execFileSync, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { issueTicket } from "@mosaik/discovery/tickets";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { afterAll, expect, test } from "vitest";
import { createNode, optionsFromEnv, silentLogger } from "./index.ts";

const folder = mkdtempSync(join(tmpdir(), "mosaik-env-"));
afterAll(() => rmSync(folder, { recursive: true }));

function fileWith(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

test("variables override the defaults, and empty ones do not count", () => {
  const defaults = {
    network: "dev",
    data: "memory",
    tags: ["api"],
    diagnostics: { loopback: true },
  } as const;
  expect(optionsFromEnv(defaults, { MOSAIK_TAG: "", MOSAIK_MDNS: "off" })).toStrictEqual(defaults);
  const env = {
    MOSAIK_NETWORK: "shop",
    MOSAIK_SEED: "a:1, _mosaik._tcp.b.example,",
    MOSAIK_QUOTA: "2Gi",
    MOSAIK_SECRET_FILE: fileWith("secret", "first\nsecond\n"),
    MOSAIK_READ_KEY_ENV: "READER",
    READER: "key",
    MOSAIK_DIR: "/data",
    MOSAIK_MDNS: "0",
  };
  expect(optionsFromEnv(defaults, env)).toStrictEqual({
    network: "shop",
    seeds: ["a:1", "_mosaik._tcp.b.example"],
    secret: "first\nsecond",
    dir: "/data",
    quotaBytes: 2 ** 31,
    mdns: false,
    tags: ["api"],
    diagnostics: { loopback: true, readKey: "key" },
  });
});

test.each([
  [{ MOSAIK_TRUST_LOOPBACK: "true" }, { loopback: true }],
  [{ MOSAIK_BEHIND_PROXY: "true" }, { loopback: false }],
  [{ MOSAIK_BEHIND_PROXY: "false" }, undefined],
])("%j gives the diagnostics %j", (env, diagnostics) => {
  expect(optionsFromEnv({ network: "shop" }, env).diagnostics).toEqual(diagnostics);
});

test.each([
  [{ MOSAIK_NETWORK: "" }, "MOSAIK_NETWORK is not set"],
  [{ MOSAIK_TRUST_LOOPBACK: "1", MOSAIK_BEHIND_PROXY: "1" }, "every visitor of the proxy"],
  [{ MOSAIK_DATA: "ssd" }, 'MOSAIK_DATA is "ssd": expected disk, memory or none'],
  [{ MOSAIK_DATA: "disk" }, "needs a folder: set MOSAIK_DIR"],
  [{ MOSAIK_FOUNDERS: "0" }, 'MOSAIK_FOUNDERS is "0"'],
  [{ MOSAIK_SPACE: "default,Events" }, "MOSAIK_SPACE is not valid: space must have"],
  [{ MOSAIK_SEED: "db-1" }, 'MOSAIK_SEED is not valid: invalid address "db-1"'],
  [{ MOSAIK_LISTEN: "db-1:4180" }, "MOSAIK_LISTEN is not valid"],
  [{ MOSAIK_ANNOUNCE: "db-1" }, "MOSAIK_ANNOUNCE is not valid"],
  [{ MOSAIK_ORIGIN: "app.example" }, "MOSAIK_ORIGIN is not valid"],
  [{ MOSAIK_TAG: "a\tb" }, "MOSAIK_TAG is not valid"],
  [{ MOSAIK_AUTHORITY: "ann" }, "MOSAIK_AUTHORITY is not valid"],
  [{ MOSAIK_RELAY: "yes" }, "expected true or false"],
  [{ MOSAIK_ADMIT: "ann" }, "expected the peer id of an issuer"],
  [{ MOSAIK_SECRET_ENV: "UNSET" }, "MOSAIK_SECRET_ENV gives an empty secret"],
  [{ MOSAIK_SECRET_FILE: "/no/such/file" }, "MOSAIK_SECRET_FILE names the file /no/such/file"],
  [{ MOSAIK_KEY_FILE: fileWith("short", "abcd") }, "MOSAIK_KEY_FILE does not name a node key"],
])("%o is refused", (env, message) => {
  expect(() => optionsFromEnv({}, { MOSAIK_NETWORK: "shop", ...env })).toThrow(
    expect.objectContaining({ code: "INVALID_CONFIG", message: expect.stringContaining(message) }),
  );
});

test("a secret in place of its file is not repeated in the error", () => {
  const secret = "9f3c1a7be04d5268c1f07a93d6e2b845";
  const read = () => optionsFromEnv({ network: "shop" }, { MOSAIK_SECRET_FILE: secret });
  const message = "MOSAIK_SECRET_FILE seems to hold a secret: expected the path of its file";
  expect(read).toThrow(expect.objectContaining({ message }));
  expect(read).not.toThrow(expect.objectContaining({ cause: expect.anything() }));
});

test("with MOSAIK_ADMIT, an invite lets in only a node that has a ticket", async () => {
  const [issuerKey, key] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
  const defaults = { listen: ["127.0.0.1:0"], log: silentLogger, joinTimeoutMs: 10_000 };
  const MOSAIK_ADMIT = ed25519.identity(issuerKey).peer;
  await using hub = await createNode(
    optionsFromEnv(defaults, { MOSAIK_NETWORK: "shop", MOSAIK_ADMIT }),
  );
  await using stranger = await createNode({ ...defaults, network: "shop" });
  await expect(stranger.connect(hub.invite())).rejects.toMatchObject({ code: "NOT_ALLOWED" });

  const { peer } = ed25519.identity(key);
  const content = {
    secretKey: issuerKey,
    peer,
    class: "join",
    network: "shop",
    lifetimeMs: 60_000,
  };
  const env = {
    MOSAIK_NETWORK: hub.invite(),
    MOSAIK_KEY_FILE: fileWith("key", encodeHex(key)),
    MOSAIK_TICKET_FILE: fileWith("ticket", `${(await issueTicket(content)).ticket}\n`),
  };
  await using member = await createNode(optionsFromEnv(defaults, env));
  expect([...member.connections.value.keys()]).toEqual([hub.peer]);
});

test("the ticket file is followed through a swap of symbolic links, a rename and a rewrite", async () => {
  // This is how Kubernetes updates a mounted secret.
  const mount = (version: string): void => {
    mkdirSync(join(folder, version));
    fileWith(`${version}/mounted`, version);
    symlinkSync(version, join(folder, "..data_tmp"));
    renameSync(join(folder, "..data_tmp"), join(folder, "..data"));
  };
  const path = join(folder, "mounted");
  mount("first");
  symlinkSync("..data/mounted", path);
  const { tickets } = optionsFromEnv({ network: "shop" }, { MOSAIK_TICKET_FILE: path });
  if (typeof tickets !== "function") return expect.unreachable();
  expect(await tickets()).toEqual(["first"]);
  mount("second");
  expect(await tickets()).toEqual(["second"]);
  renameSync(fileWith("next", "third\nfourth\n"), path);
  expect(await tickets()).toEqual(["third", "fourth"]);
  writeFileSync(path, "eyJhbGci");
  await expect(tickets()).rejects.toThrow("ends in the middle of a ticket");
});

test.runIf(process.platform !== "win32")("tickets from a pipe are read once", () => {
  const path = join(folder, "pipe");
  execFileSync("mkfifo", [path]);
  spawn("sh", ["-c", 'echo piped > "$0"', path]);
  const { tickets } = optionsFromEnv({ network: "shop" }, { MOSAIK_TICKET_FILE: path });
  expect(tickets).toEqual(["piped"]);
});
