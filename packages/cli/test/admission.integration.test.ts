import { globSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { issueRevocation, issueTicket, jwtTickets } from "@mosaik/discovery/tickets";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import { createNode } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { authorities } from "./authority.ts";
import { asAuthority, emptyFolder, invoke } from "./invoke.ts";
import { pageAt } from "./page.ts";

const network = "admission";
const issuerKey = systemRandom.bytes(32);
const issuer = ed25519.identity(issuerKey).peer;
const local = { network, listen: ["127.0.0.1:0"], mdns: false };

async function ticketHolder() {
  const secretKey = systemRandom.bytes(32);
  const { peer } = ed25519.identity(secretKey);
  const { ticket } = await issueTicket({
    secretKey: issuerKey,
    network: local.network,
    peer,
    class: "join",
  });
  return { secretKey, tickets: [ticket] };
}

test("a command admits whom its context admits, and remembers the bans that it has learnt", async () => {
  const admit = jwtTickets({ issuer, class: "join" });
  await using seed = await createNode({
    ...local,
    ...(await ticketHolder()),
    admit,
    authorities: [issuer],
  });
  await using member = await createNode({ ...local, ...(await ticketHolder()) });
  await using banned = await createNode({ ...local, ...(await ticketHolder()) });
  await using ticketless = await createNode(local);
  await seed.revoke(issueRevocation({ secretKey: issuerKey, network, peer: banned.peer }));

  const cwd = mkdtempSync(join(tmpdir(), "mosaik-admission-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const own = await ticketHolder();
  writeFileSync(join(cwd, "key"), encodeHex(own.secretKey));
  writeFileSync(join(cwd, "ticket"), own.tickets.join("\n"));
  const where = { cwd, env: { XDG_CONFIG_HOME: cwd, MOSAIK_CONTEXT: "shop" } };
  const settings = `--network ${network} --seed ${seed.addresses[0]} --key-file key --ticket-file ticket --admit ${issuer} --authority ${issuer} --timeout 2m`;
  const added = await invoke(`context add shop ${settings}`.split(" "), {
    cwd,
    env: { XDG_CONFIG_HOME: cwd },
  });
  expect(added).toMatchObject({ exitCode: 0 });

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const started = Promise.withResolvers<unknown>();
  const watching = invoke("peers watch --listen 127.0.0.1:0".split(" "), {
    ...where,
    signal: stop.signal,
    onOut: started.resolve,
  });
  await Promise.race([started.promise, watching.then(({ err }) => Promise.reject(new Error(err)))]);
  await seed.discovery.when.discovered({ atLeast: 1 });
  const [address = ""] = [...seed.discovery.catalog.value.peers.values()].flatMap(
    ({ addresses }) => addresses,
  );

  await expect(ticketless.connect(address)).rejects.toMatchObject({ code: "NOT_ALLOWED" });
  await expect(banned.connect(address)).rejects.toMatchObject({ code: "NOT_ALLOWED" });
  await member.connect(address);
  await member.discovery.when.discovered({ tags: ["cli"] });
  stop.abort();
  await watching;

  // The banned peer is the only seed now, so no node could tell the command of the ban.
  const misled = await invoke(["peers", "ls", "--seed", banned.addresses[0] ?? ""], where);
  expect(misled.err).toContain("NOT_ALLOWED");
});

test("a command that listens with a ticket for joining warns if it asks for none", async () => {
  await using seed = await createNode(local);
  const file = join(emptyFolder, "join.ticket");
  writeFileSync(file, (await ticketHolder()).tickets.join("\n"));
  const args = `peers ls --network ${network} --seed ${seed.addresses[0]} --listen 127.0.0.1:0`;
  const { err } = await invoke([...args.split(" "), "--ticket-file", file]);
  expect(err).toContain(`admits peers that have none: add --admit ${issuer}`);
});

test("a running command takes up a renewed ticket file", async () => {
  await using seed = await createNode(local);
  const file = join(emptyFolder, "renewed.ticket");
  writeFileSync(file, "first\n");
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const args = `peers watch --network ${network} --seed ${seed.addresses[0]} --timeout 2m`;
  const watching = invoke([...args.split(" "), "--ticket-file", file], { signal: stop.signal });
  const whenShown = (ticket: string) =>
    seed.discovery.when.discovered({
      tags: ["cli"],
      peers: ({ tickets }) => tickets.join() === ticket,
    });
  await whenShown("first");
  writeFileSync(`${file}.new`, "second\n");
  renameSync(`${file}.new`, file);
  await whenShown("second");
  stop.abort();
  await watching;
});

test("the inspector's page acts with the ticket of the command, and never sees it", async () => {
  const authorities = [issuer];
  const admit = jwtTickets({ issuer, class: "join" });
  await using seed = await createNode({ ...local, ...(await ticketHolder()), admit, authorities });
  const file = join(emptyFolder, "issuer");
  writeFileSync(file, encodeHex(issuerKey));
  const args = `inspect --network ${network} --seed ${seed.addresses[0]} --admit ${issuer} --port 0 --page . --json`;

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const started = Promise.withResolvers<string>();
  const serving = invoke([...args.split(" "), "--authority-key", file], {
    signal: stop.signal,
    onOut: started.resolve,
  });
  const line = await Promise.race([
    started.promise,
    serving.then(({ err }) => Promise.reject(new Error(err))),
  ]);
  const { headers } = await fetch(JSON.parse(line).url, { redirect: "manual" });
  expect(headers.get("location")).toMatch(/^\/[\w-]{22}\/$/);

  const page = pageAt(new URL(headers.get("location") ?? "", JSON.parse(line).url).href);
  using feed = await page.feed();
  const opened = await feed.until((told) => told.kind === "access" && told.peer === seed.peer);
  expect(opened).toMatchObject({ access: { actions: expect.any(Array) } });
  expect(JSON.stringify(feed.heard)).not.toContain("eyJ"); // how every JWT begins
  stop.abort();
  await serving;
});

test("every node that a command starts is built from `baseInit`", () => {
  const cwd = join(import.meta.dirname, "../src");
  const sources = globSync("**/*.ts", { cwd, exclude: ["commands/init/**", "**/*.test.ts"] });
  const starts = sources.flatMap((file) => {
    const calls = readFileSync(join(cwd, file), "utf8").matchAll(
      /(?:create|compose)Node\(\s*(.*\n.*)/g,
    );
    return [...calls].map(([, options = ""]) => ({ file, options }));
  });
  expect(starts.length).toBeGreaterThanOrEqual(5);
  expect(starts.filter(({ options }) => !/^\{\s*\.\.\.init,/.test(options))).toEqual([]);
});

test("a peer cannot draw a ban to itself by calling itself like the id of another", async () => {
  await using meant = await createNode({ ...local, authorities, tags: ["name=db-1"] });
  const digits = meant.peer.slice(0, 8);
  const seeds = meant.addresses;
  await using decoy = await createNode({ ...local, seeds, tags: [`name=${digits}`] });
  await meant.discovery.when.discovered({ tags: [`name=${digits}`] });
  const words = `peers ban ${digits} --yes --network ${network} --seed ${seeds[0]}`.split(" ");
  const { exitCode, err } = await invoke([...words, ...asAuthority]);
  expect(exitCode).toBe(2);
  for (const { peer } of [meant, decoy]) expect(err).toContain(peer);
});
