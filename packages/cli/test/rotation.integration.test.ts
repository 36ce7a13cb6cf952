// Follows the procedures for a new secret and a new issuer in docs/operations/upgrading.md, both at once.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { issueTicket } from "@mosaik/discovery/tickets";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { createNode, defineMap, optionsFromEnv, silentLogger } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { invoke } from "./invoke.ts";

const Prices = defineMap("prices", { schema: z.number() });
const network = "rotation";
const keyOf = (number: number) => new Uint8Array(32).fill(number);
const old = { secret: "5be1c7d04a9f3e6682d7b1409cfa35e8", issuerKey: keyOf(1) };
const next = { secret: "9c41e7a05d3b86f2c0178e5fb6d2a394", issuerKey: keyOf(2) };

test("a command reads a data node's data at each step of a rotation, and not with the old keys afterwards", async () => {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-rotation-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  /** The variables of a process that shows the first of these keys, and accepts all of them. */
  async function envOf(name: "db" | "admin", shown: typeof old, ...others: (typeof old)[]) {
    const key = keyOf(name === "db" ? 3 : 4);
    const { ticket } = await issueTicket({
      secretKey: shown.issuerKey,
      peer: ed25519.identity(key).peer,
      class: "join",
      network,
      grants: [name === "db" ? "keep:data" : "operate:node"],
    });
    writeFileSync(join(folder, name), encodeHex(key));
    writeFileSync(join(folder, `${name}.ticket`), ticket);
    const accepted = [shown, ...others];
    return {
      MOSAIK_NETWORK: network,
      MOSAIK_KEY_FILE: join(folder, name),
      MOSAIK_TICKET_FILE: join(folder, `${name}.ticket`),
      MOSAIK_SECRET: accepted.map(({ secret }) => secret).join(),
      MOSAIK_ADMIT: accepted.map(({ issuerKey }) => ed25519.identity(issuerKey).peer).join(),
    };
  }
  const defaults = {
    dir: join(folder, "data"),
    founders: 1,
    listen: ["127.0.0.1:0"],
    log: silentLogger,
  };
  let db = await createNode(optionsFromEnv(defaults, await envOf("db", old)));
  onTestFinished(() => db.close());
  await (await db.open(Prices)).set("nail", 42);
  const own = ["--key-file", join(folder, "admin"), "--ticket-file", join(folder, "admin.ticket")];
  const read = (env: Record<string, string>) =>
    invoke(["collections", "get", "prices", "nail", "--seed", db.addresses[0] ?? "", ...own], {
      env,
    });
  const found = { exitCode: 0, out: expect.stringContaining("42") };

  let admin = await envOf("admin", old);
  for (const [shown, ...others] of [[old, next], [next, old], [next]] as const) {
    await db.close();
    db = await createNode(optionsFromEnv(defaults, await envOf("db", shown, ...others)));
    expect(await (await db.open(Prices)).get("nail")).toBe(42);
    expect(await read(admin)).toMatchObject(found);
    admin = await envOf("admin", shown, ...others);
  }
  expect(await read(admin)).toMatchObject(found);

  const refusalOf = async (stale: Partial<typeof old>) =>
    (await read(await envOf("admin", { ...next, ...stale }, next))).err;
  expect(await refusalOf({ secret: old.secret })).toContain("WRONG_NETWORK");
  expect(await refusalOf({ issuerKey: old.issuerKey })).toContain("NOT_ALLOWED");
});
