import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { noMachine } from "@mosaik/groups";
import { fileStorage } from "@mosaik/groups/node";
import { createGroupKey, createNode, lanTimings } from "mosaik";
import { expect, test, vi } from "vitest";
import { authorities } from "./authority.ts";
import { Counter } from "./counter.ts";
import { asAuthority, emptyFolder, invoke } from "./invoke.ts";
import { startMember } from "./start-member.ts";
import { golden, type Site } from "./transcript.ts";

test("a group continues after most disks were lost, and from a snapshot", async () => {
  const folder = join(emptyFolder, "recover");
  mkdirSync(folder);
  const key = createGroupKey();
  await using node = await createNode({
    network: "depot",
    listen: ["127.0.0.1:0"],
    authorities,
  });
  const seed = node.addresses[0] ?? "";
  const member = { network: "depot", seed, key };
  const others = ["two", "three"].map((name) =>
    startMember({ ...member, folder: join(folder, name) }),
  );
  const group = await node.groups.join(Counter, {
    key,
    storage: fileStorage(join(folder, "one")),
    founders: 3,
    timings: lanTimings,
  });
  await group.when.settled();
  await vi.waitUntil(() => group.status.value.version > 0, { timeout: 60_000 }); // an entry of the log
  await group.execute("add", 5);
  const lost = group.status.value.members.filter(({ id }) => id !== group.me);
  const site: Site = {
    nodes: [
      { name: "member-1", peer: node.peer },
      ...lost.map(({ peer }) => ({ name: "lost-one", peer })),
    ],
    join: ["--network", "depot", "--seed", seed],
  };
  const acting = [...asAuthority, "--yes"];
  const snapshot = join(folder, "counter.state");
  const saved = await invoke(["groups", "backup", "counter", snapshot, ...site.join]);
  expect(saved.exitCode).toBe(0);
  await group.execute("add", 1);

  const recover = ["groups", "recover", "counter", ...acting];
  expect((await invoke([...recover, ...site.join])).exitCode).toBe(2);
  for (const other of others) other.kill("SIGKILL");
  await vi.waitUntil(() => !group.status.value.online, { timeout: 60_000 });
  const isSilent = () =>
    group.status.value.bonds.length === 0 && node.discovery.catalog.value.peers.size === 0;
  await vi.waitUntil(isSilent, { timeout: 30_000 });
  const { out } = await invoke(["status", "--json", ...site.join]);
  expect(JSON.parse(out).problems).toContainEqual(
    expect.objectContaining({
      severity: "error",
      title: "counter cannot commit",
      evidence: expect.stringContaining("1 of 3 voters are present"),
      remedy: expect.stringContaining(`mosaik groups recover ${group.id.slice(0, 8)}`),
    }),
  );
  // elections on a busy machine have entries of their own, so the size of the log differs too
  const { version } = group.status.value;
  const show = (out: string): string =>
    out.replace(/position (\d+)/, (text, at) => (Number(at) >= version ? "position LAST" : text));
  await golden(site, "groups-recover", { args: recover, show }, { args: recover });
  expect(await group.execute("add", 10)).toBe(16);

  const restore = ["groups", "restore", "counter"];
  const cut = join(folder, "cut.state");
  writeFileSync(cut, readFileSync(snapshot).subarray(0, -1));
  const refused = await invoke([...restore, cut, ...acting, ...site.join]);
  expect(refused.err).toContain("cut.state cannot be restored: the file is incomplete");
  expect(existsSync(`${cut}.before`)).toBe(false);

  // This node obeys no authority, so it can only follow by itself.
  await using screen = await createNode({
    network: "depot",
    listen: ["127.0.0.1:0"],
    seeds: [seed],
  });
  const observer = await screen.groups.join(Counter, { key, participation: "observer" });
  await observer.when.online();

  // The command runs twice, as text and as JSON, and the file of the first run must not block the second.
  const showRestore = (out: string): string =>
    out.replace(/^\d+ B/, "SIZE").replace(/"instance":"[^"]+"/, '"instance":"NEW"');
  await golden(
    site,
    "groups-restore",
    { args: [...restore, snapshot, ...acting], show: showRestore },
    { args: [...restore, "none.state", ...acting] },
  );
  expect(await group.execute("add", 0)).toBe(5);
  expect(observer.status.value.instance).toBe(group.status.value.instance);
  expect(await observer.execute("add", 0)).toBe(5);

  const other = await node.groups.join(Counter, {
    key: createGroupKey(),
    storage: fileStorage(join(folder, "one")),
    founders: [node.peer],
  });
  await other.when.online();
  const copy = ["groups", "restore", other.id, snapshot, ...acting, ...site.join];
  expect(await invoke(copy)).toMatchObject({
    exitCode: 2,
    err: expect.stringContaining("--from-other-group"),
  });
  expect(await other.execute("add", 0)).toBe(0);
  expect((await invoke([...copy, "--from-other-group"])).exitCode).toBe(0);
  expect(await other.execute("add", 0)).toBe(5);
});

test("a group in memory is recovered without an authority, but only by the survivor's user", async () => {
  const key = createGroupKey();
  await using node = await createNode({ network: "kiosk", listen: ["127.0.0.1:0"] });
  const seed = node.addresses[0] ?? "";
  const other = startMember({ network: "kiosk", seed, key });
  const options = { key, storage: "memory", founders: 2, timings: lanTimings } as const;
  const group = await node.groups.join(noMachine, options);
  await group.when.settled();
  await vi.waitUntil(() => group.status.value.version > 0, { timeout: 60_000 }); // an entry of the log
  other.kill("SIGKILL");
  const isAlone = () => !group.status.value.online && node.discovery.catalog.value.peers.size === 0;
  await vi.waitUntil(isAlone, { timeout: 60_000 });

  const recover = ["groups", "recover", group.id, "--yes", "--network", "kiosk", "--seed", seed];
  // The key of a user is in the home directory, so another home makes another user.
  const bin = join(import.meta.dirname, "../src/bin.ts");
  const refused = promisify(execFile)(
    process.execPath,
    ["--conditions=mosaik-source", bin, ...recover],
    { cwd: emptyFolder, env: { HOME: join(emptyFolder, "other-user"), MOSAIK_MDNS: "off" } },
  );
  await expect(refused).rejects.toThrow(/or the same user on the machine of.*do not restart it/s);
  expect(group.status.value.online).toBe(false);
  // A read key takes none of the user's rights away.
  const input = "acf34345b4d512bec12999285075b726";
  expect((await invoke([...recover, "--read-key-file", "-"], { input })).exitCode).toBe(0);
  expect(group.status.value.online).toBe(true);
});
