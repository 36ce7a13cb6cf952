// What users keep outside the folders of their nodes: a key, a ticket, an invite and a context of the CLI.
import assert from "node:assert/strict";
import { join } from "node:path";
import { parseInvite } from "mosaik/advanced";
import { mosaik, secretArguments } from "../cli.ts";
import { assertAsWritten } from "../facts.ts";
import { networkName } from "../network.ts";

/** No command dials this address. */
const seed = "seed.invalid:4180";
const keyFile = "issuer.key";
const configHome = "config";

export interface Credentials {
  readonly issuer: string;
  readonly ticket: string;
  readonly invite: string;
  readonly seen: unknown;
}

async function observe(set: string, { issuer, ticket, invite }: Omit<Credentials, "seen">) {
  const json = async (...args: string[]): Promise<unknown> =>
    JSON.parse(await mosaik([...args, "--json"], join(set, configHome)));
  return Promise.all([
    mosaik(["id", "peer", join(set, keyFile), "-o", "value"]),
    json("tickets", "verify", ticket, "--key", issuer, "--class", "join"),
    parseInvite(invite),
    json("context", "show"),
  ]);
}

export async function writeCredentials(set: string): Promise<Credentials> {
  const key = join(set, keyFile);
  await mosaik(["keygen", "--out", key]);
  const printed = (...args: string[]) => mosaik([...args, "--network", networkName, "-o", "value"]);
  const claims = ["--any", "--class", "join", "--grant", "add:queue:mails", "--ttl", "9000d"];
  const texts = {
    issuer: await mosaik(["id", "peer", key, "-o", "value"]),
    ticket: await printed("tickets", "issue", "--issuer-key", key, ...claims),
    invite: await printed("tickets", "invite", "--seed", seed, "--with-secret", ...secretArguments),
  };
  const config = join(set, configHome);
  await mosaik(["context", "add", "field", "--network", "weather", "--seed", seed], config);
  await mosaik(["context", "select", "field"], config);
  return { ...texts, seen: await observe(set, texts) };
}

export async function checkCredentials(set: string, credentials: Credentials): Promise<void> {
  const observed = await observe(set, credentials);
  assert.equal(observed[0], credentials.issuer);
  assertAsWritten(observed, credentials.seen);
}
