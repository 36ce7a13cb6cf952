import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { createGateway } from "@mosaik/adapters/gateway";
import { issueTicket, jwtTickets } from "@mosaik/discovery/tickets";
import { createGroupKey, formatGroupKey } from "@mosaik/groups";
import { decodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { createNode, defineMap, type NodeOptions, optionsFromEnv } from "mosaik";
import { afterAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { readCallInput } from "../src/inspector/requests.ts";
import { authorities, authorityKey } from "./authority.ts";
import { asAuthority, type InvokeOptions, invoke } from "./invoke.ts";
import { variantsOf } from "./text-variants.ts";

const secret = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const nextSecret = "e4b07d9315a8c62f90d13b7e58fa24c6";
const key = "9f3b61c07ad2e8541b6f0c93d7a5e2184c0b7f96a3d1e5082f64b9c7d03a1e58";
const { peer } = ed25519.identity(decodeHex(key));
const [issuer = ""] = authorities;
const { ticket } = await issueTicket({
  secretKey: decodeHex(authorityKey),
  peer,
  class: "join",
  network: "shop",
});

const serverKey = decodeHex(secret + nextSecret);
const keeper = await issueTicket({
  secretKey: decodeHex(authorityKey),
  peer: ed25519.identity(serverKey).peer,
  class: "join",
  network: "shop",
  grants: ["keep:data"],
});

const alone = { listen: ["127.0.0.1:0"], mdns: false, closeOnSignals: false };
const server = await createNode({
  ...alone,
  network: "shop",
  secret,
  authorities,
  secretKey: serverKey,
  tickets: [keeper.ticket],
  data: "memory",
  founders: 1,
  admit: jwtTickets({ issuer, class: "join" }),
  tags: ["name=server"],
});
const Notes = defineMap("notes", { schema: z.string() });
const api = createGateway(server, { token: secret, maps: [Notes] });
const root = mkdtempSync(join(tmpdir(), "mosaik-files-"));
afterAll(async () => {
  await server.close();
  rmSync(root, { recursive: true });
});

/** Runs a reader in a folder that has its file. It resolves with the output, or rejects with the error message. */
type Read = (cwd: string) => Promise<string>;

function command(line: string, options: InvokeOptions = {}): Read {
  return async (cwd) => {
    const env = { XDG_CONFIG_HOME: cwd, ...options.env };
    const { exitCode, out, err } = await invoke(line.split(" "), { ...options, cwd, env });
    if (exitCode !== 0 && !options.until?.test(out)) throw new Error(err);
    return out;
  };
}

function variable(name: string, show: (options: NodeOptions) => unknown): Read {
  return async (cwd) =>
    String(await show(optionsFromEnv({ network: "shop" }, { [name]: join(cwd, "file") })));
}

const withEnvFile: Read = async (cwd) => {
  const module = new URL("../../mosaik/src/options-from-env.ts", import.meta.url);
  const program = `import { optionsFromEnv } from ${JSON.stringify(module)};
    const { dir, network, founders, data } = optionsFromEnv({ network: "default", data: "memory" });
    console.log(JSON.stringify([dir, network, founders, data]));`;
  const flags = ["--conditions=mosaik-source", "--env-file=.env", "--input-type=module", "-e"];
  const options = { cwd, env: {} };
  return (await promisify(execFile)(process.execPath, [...flags, program], options)).stdout;
};

const joining = `-n shop --seed ${server.addresses[0]} --timeout 1m`;
const member = { env: { MOSAIK_SECRET: secret } };
const operator = asAuthority.join(" ");
const invite = "tickets invite -n shop --seed 127.0.0.1:1";
const gateway = `gateway shop.mjs ${joining} --key-file key --ticket-file ticket --listen 127.0.0.1:0 --http 127.0.0.1:0`;
const serving = { ...member, until: /openapi\.json/ };
const shop = new URL("../../adapters/test/gateway/shop.ts", import.meta.url);
const gatewayModule = `export * from "${shop}";\n`;
const settings = '{\n"network": "field"\n}\n';
const variables = "MOSAIK_DIR=data\nMOSAIK_NETWORK=shop\nMOSAIK_FOUNDERS=3\n";

interface Reader {
  readonly read: Read;
  readonly text: string;
  /** A part of the output that shows that the file was understood. */
  readonly shows: string;
  /** Default: `file`. */
  readonly path?: string;
  /** Further files that the reader needs. */
  readonly beside?: Readonly<Record<string, string>>;
}

const readers: Readonly<Record<string, Reader>> = {
  "mosaik.config.json": {
    read: command("config show"),
    path: "mosaik.config.json",
    text: settings,
    shows: "field",
  },
  "a context": {
    read: command("context show one"),
    path: "mosaik/contexts/one.json",
    text: settings,
    shows: "field",
  },
  "the selection of a context": {
    read: command("context show"),
    path: "mosaik/contexts/selected",
    beside: { "mosaik/contexts/one.json": settings },
    text: "one\n",
    shows: "field",
  },
  "id peer": { read: command("id peer file"), text: `${key.toUpperCase()}\n`, shows: peer },
  "keygen --renew": {
    read: command("keygen --renew file"),
    text: `${formatGroupKey(createGroupKey())}\n`,
    shows: "mosaik-key:",
  },
  "tickets issue --issuer-key": {
    read: command("tickets issue -n shop --issuer-key file --class join --any --json"),
    text: `${key}\n`,
    shows: peer,
  },
  "tickets verify --key": {
    read: command(`tickets verify ${ticket} --key file`),
    text: `${issuer}\n`,
    shows: issuer,
  },
  "--read-key-file": {
    read: command(`${invite} --with-read-key --read-key-file file`),
    text: `${secret}\n`,
    shows: await command(`${invite} --with-read-key --read-key ${secret}`)(root),
  },
  "--secret-file": {
    read: command(`peers ls ${joining} ${operator} --secret-file file`),
    text: `${secret}\n${nextSecret}\n`,
    shows: "server",
  },
  "--authority-key": {
    read: command(`peers ls ${joining} --authority-key file`, member),
    text: `${authorityKey}\n`,
    shows: "server",
  },
  "--ticket-file": {
    read: command(`peers ls ${joining} --key-file key --ticket-file file`, member),
    beside: { key },
    text: `${ticket}\n`,
    shows: "server",
  },
  "node --key-file": {
    read: command("node -n field --listen 127.0.0.1:0 --key-file file", { until: /invite/ }),
    text: `${key}\n`,
    shows: peer,
  },
  "gateway --token-file": {
    read: command(`${gateway} --token-file file`, serving),
    beside: { key, ticket, "shop.mjs": gatewayModule },
    text: `${secret}\n${nextSecret}\n`,
    shows: "openapi",
  },
  "gateway MODULE": {
    read: command(`${gateway} --token-file token`, serving),
    path: "shop.mjs",
    beside: { key, ticket, token: secret },
    text: gatewayModule,
    shows: "openapi",
  },
  "streams sub --schema": {
    // The command misses its network only after it has accepted the schema.
    read: (cwd) =>
      command("streams sub any --schema schema.mjs")(cwd).catch((error: Error) =>
        error.message.includes("no network given") ? "accepted" : Promise.reject(error),
      ),
    path: "schema.mjs",
    text: 'export default {\n"~standard": {},\n};\n',
    shows: "accepted",
  },
  "a body for the gateway": {
    read: async (cwd) => {
      const headers = { authorization: `Bearer ${secret}`, "content-type": "application/json" };
      const body = readFileSync(join(cwd, "file"));
      const key = basename(cwd);
      const url = `http://localhost/maps/notes/entries/${key}`;
      const response = await api.fetch(new Request(url, { method: "PUT", headers, body }));
      if (!response.ok) throw new Error(await response.text());
      return String(await (await server.open(Notes)).get(key));
    },
    text: '"Müller"\n',
    shows: "Müller",
  },
  "a body for the inspector": {
    read: async (cwd) => {
      const body = readFileSync(join(cwd, "file"));
      const request = new Request("http://localhost/", { method: "POST", body });
      return readCallInput(request, undefined, z.string());
    },
    text: '{"json":\n"Müller"}\n',
    shows: "Müller",
  },
  MOSAIK_SECRET_FILE: {
    read: variable("MOSAIK_SECRET_FILE", (options) => options.secret === secret),
    text: `${secret}\n`,
    shows: "true",
  },
  MOSAIK_READ_KEY_FILE: {
    read: variable("MOSAIK_READ_KEY_FILE", (options) => options.diagnostics?.readKey === secret),
    text: `${secret}\n`,
    shows: "true",
  },
  MOSAIK_KEY_FILE: {
    read: variable("MOSAIK_KEY_FILE", (options) => options.secretKey),
    text: `${key}\n`,
    shows: String(decodeHex(key)),
  },
  MOSAIK_TICKET_FILE: {
    read: variable("MOSAIK_TICKET_FILE", async ({ tickets }) =>
      JSON.stringify(typeof tickets === "function" && (await tickets())),
    ),
    text: `${ticket}\n`,
    shows: JSON.stringify([ticket]),
  },
  "node --env-file": {
    read: withEnvFile,
    path: ".env",
    text: variables,
    shows: '["data","shop",3,null]',
  },
};

function folderWith(files: Readonly<Record<string, string | Uint8Array>>): string {
  const folder = mkdtempSync(join(root, "case-"));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  return folder;
}

describe.each(Object.entries(readers))("%s", (_, { read, text, shows, path = "file", beside }) => {
  test.each(variantsOf(text))("with $name", async ({ bytes, isUtf8 }) => {
    const reading = read(folderWith({ ...beside, [path]: bytes }));
    if (isUtf8) expect(await reading).toContain(shows);
    else
      await expect(reading).rejects.toThrow(/(file \S+|it|which|the text|the body) is not UTF-8/);
  });
});

describe("data that is stored under a name with white space", () => {
  /** Returns the note that a data node finds, and leaves one. */
  async function swapNote(options: NodeOptions): Promise<string | undefined> {
    await using node = await createNode({ ...options, ...alone, founders: 1 });
    const notes = await node.open(Notes);
    const found = await notes.get("a");
    await notes.set("a", "kept");
    return found;
  }

  const node = "node --listen 127.0.0.1:0 --founders 1";

  test.each(["network", "dir"] as const)("is kept by the advice about its %s", async (option) => {
    const clean = { network: "field", dir: join(folderWith({}), "data") };
    const old = { ...clean, [option]: `${clean[option]}\r` };
    await swapNote(old);
    const env = { MOSAIK_NETWORK: old.network, MOSAIK_DIR: old.dir };
    const { exitCode, err } = await invoke(node.split(" "), { env });
    expect(exitCode).toBe(2);
    const [, name = "", advised = ""] = /leave (\w+) out and put (\S+) into/.exec(err) ?? [];
    expect(() => optionsFromEnv({}, env)).toThrow(`leave ${name} out and put ${advised} into`);

    const rest = { ...env, [name]: "" };
    expect(await swapNote(optionsFromEnv(JSON.parse(advised), rest))).toBe("kept");
    const start = command(`${node} --json`, { env: rest, until: /listening/ });
    const started = JSON.parse(await start(folderWith({ "mosaik.config.json": advised })));
    await using again = await createNode({ ...old, ...alone });
    expect(started).toMatchObject({ network: old.network, peer: again.peer });
  });

  test("is kept by renaming its folder", async () => {
    const dir = join(folderWith({}), "data");
    await swapNote({ network: "field", dir: `${dir} ` });
    const read = (MOSAIK_DIR: string) => optionsFromEnv({ network: "field" }, { MOSAIK_DIR });
    expect(() => read(`${dir} `)).toThrow("rename the folder");
    renameSync(`${dir} `, dir);
    expect(await swapNote(read(dir))).toBe("kept");
  });
});
