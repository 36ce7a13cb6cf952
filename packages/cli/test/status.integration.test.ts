import { createOutbox } from "@mosaik/adapters/postgres";
import { CatalogSection, DisappearedSection } from "@mosaik/discovery/internal";
import { toolTag } from "@mosaik/primitives/internal";
import {
  createGroupKey,
  createNode,
  defineQueue,
  lanTimings,
  PermanentError,
  silentLogger,
} from "mosaik";
import { memoryStorage, noMachine } from "mosaik/advanced";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { FollowedNetwork } from "../src/inspector/followed-network.ts";
import { authorities } from "./authority.ts";
import { asAuthority, invoke } from "./invoke.ts";
import { startMember } from "./start-member.ts";
import { golden } from "./transcript.ts";

test("status is one line and an exit code, before and after a member was killed", async () => {
  const network = "ward";
  await using node = await createNode({ network, listen: ["127.0.0.1:0"], authorities });
  const seed = node.addresses[0] ?? "";
  const key = createGroupKey();
  const other = startMember({ network, seed, key });
  // A member that outlived a failed test would keep the output of the whole run open.
  onTestFinished(() => void other.kill("SIGKILL"));
  const init = { founders: 2, timings: lanTimings };
  const group = await node.groups.join(noMachine, { ...init, key, storage: memoryStorage() });
  await group.when.online();
  const join = ["--network", network, "--seed", seed];
  const elsewhere = ["status", "--network", "other", "--seed", seed];
  await golden({ nodes: [], join }, "status", ["status"], elsewhere);
  other.kill("SIGKILL"); // one that closes gives its vote back
  await group.when.offline();
  const { exitCode, out } = await invoke(["status", "--json", ...join]);
  expect(exitCode).toBe(7);
  expect(JSON.parse(out)).toMatchObject({
    state: "failing",
    problems: [{ severity: "error", title: expect.stringMatching(/ cannot commit$/) }],
    groups: [{ voters: 2, present: 1, mayLose: -1 }],
  });

  const lost = group.status.value.members.find(({ id }) => id !== group.me)?.peer ?? node.peer;
  await vi.waitUntil(() => !node.discovery.catalog.value.peers.has(lost), { timeout: 60_000 });
  const dismiss = ["peers", "dismiss", lost.slice(0, 8)];
  const nodes = [{ name: "lost-one", peer: lost }];
  await golden(
    { nodes, join },
    "peers-dismiss",
    { args: [...dismiss, "--yes", ...asAuthority] },
    { args: [...dismiss, "--yes"] },
    { args: ["peers", "dismiss", "ffffffff", "--yes"] },
  );
});

test("a dismissal outlasts any node that remembers the peer", async () => {
  const local = { network: "porch", listen: ["127.0.0.1:0"], mdns: false, authorities };
  await using tool = await createNode({ ...local, tags: [toolTag] });
  const seed = tool.addresses[0] ?? "";
  await using node = await createNode({ ...local, seeds: [seed] });
  await using second = await createNode({ ...local, seeds: [seed] });
  // The command cannot dial the node of an inspector, which has to learn of the dismissal from the others.
  await using reader = await createNode({ ...local, listen: [], seeds: [seed], tags: [toolTag] });
  const followed = new FollowedNetwork(reader, undefined, silentLogger);
  onTestFinished(() => followed.close());
  const staying = [tool, node, second, reader];
  const other = startMember({ network: local.network, seed, key: createGroupKey() });
  onTestFinished(() => void other.kill("SIGKILL"));
  const allKnow = (count: number) =>
    vi.waitUntil(
      () => staying.every(({ discovery }) => discovery.catalog.value.peers.size === count),
      { timeout: 60_000 },
    );
  await allKnow(4);
  const [lost = ""] = [...node.discovery.catalog.value.peers.keys()].filter(
    (peer) => !staying.some((one) => one.peer === peer),
  );
  other.kill("SIGKILL");
  await allKnow(3);

  const joinAt = (address = "") => ["--network", local.network, "--seed", address];
  const dismiss = ["peers", "dismiss", lost, "--yes", ...asAuthority, ...joinAt(seed)];
  expect(await invoke(dismiss)).toMatchObject({ exitCode: 0 });
  for (const { diagnostics, peer } of staying) {
    await using own = await diagnostics.inspect(peer);
    await expect
      .poll(() => own.read(DisappearedSection), { timeout: 60_000 })
      .toMatchObject({ [lost]: { dismissed: true } });
  }
  await Promise.all([tool.close(), second.close()]);
  const { out } = await invoke(["status", "--json", ...joinAt(node.addresses[0])]);
  expect(JSON.parse(out)).toMatchObject({ problems: [] });
});

test("status and doctor name dead letters and a failing relay, and only the relay changes their exit code", async () => {
  const network = "till";
  await using node = await createNode({
    network,
    listen: ["127.0.0.1:0"],
    data: "memory",
    log: silentLogger,
  });
  const expectBoth = async (exitCode: number, text: string) => {
    for (const command of ["status", "doctor"]) {
      const result = await invoke([
        command,
        "--network",
        network,
        "--seed",
        node.addresses[0] ?? "",
      ]);
      expect(result).toMatchObject({ exitCode, out: expect.stringContaining(text) });
    }
  };
  const mails = await node.open(defineQueue("mails", { schema: z.string() }));
  mails.work(() => Promise.reject(new PermanentError("no such address")));
  await mails.add("ann");
  await vi.waitUntil(async () => (await mails.status()).counts.failed > 0, { timeout: 60_000 });
  await expectBoth(0, "The queue mails has dead letters");

  const connect = () => Promise.reject(new Error("the password is wrong"));
  createOutbox(node).relay({ idleCount: 0, connect });
  await vi.waitUntil(() => node.status.value.problems.length > 0, { timeout: 60_000 });
  await expectBoth(7, "A relay of the outbox mosaik.outbox cannot deliver");
});

test("a command whose seed has a partial catalog sees the whole network, and such a node can find and inspect any other", async () => {
  const options = { network: "sparse", listen: ["127.0.0.1:0"] };
  await using hub = await createNode(options);
  const start = () => createNode({ ...options, seeds: [hub.invite()], catalog: "partial" });
  await using seed = await start();
  await using other = await start();
  await hub.discovery.when.discovered({ atLeast: 2 });
  await seed.discovery.when.discovered({ atLeast: 1 });
  expect(seed.discovery.catalog.value.peers.has(other.peer)).toBe(false);

  const join = ["--network", options.network, "--seed", seed.addresses[0] ?? "", "--json"];
  const { peers }: { peers: { peer: string }[] } = JSON.parse(
    (await invoke(["peers", "ls", ...join])).out,
  );
  expect(peers.map(({ peer }) => peer).sort()).toEqual([hub.peer, seed.peer, other.peer].sort());

  await seed.discovery.find(other.peer);
  await using inspection = await seed.diagnostics.inspect(other.peer);
  expect(await inspection.read(CatalogSection)).toMatchObject({ partial: true });
});
