import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type Node } from "mosaik";
import { expect, onTestFinished, test, vi } from "vitest";
import { authorities } from "./authority.ts";
import { asAuthority, invoke } from "./invoke.ts";

test("a data node that was replaced under its name, with an empty folder, is listed once", async () => {
  const network = "replaced";
  const root = await mkdtemp(join(tmpdir(), "mosaik-replaced-"));
  const nodes: Node[] = [];
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    await rm(root, { recursive: true });
  });
  const start = async (name: string): Promise<Node> => {
    const seeds = nodes[0]?.addresses ?? [];
    const dir = join(root, String(nodes.length));
    const node = await createNode({
      network,
      listen: ["127.0.0.1:0"],
      seeds,
      dir,
      founders: 3,
      joinOnly: nodes.length >= 3,
      authorities,
      tags: [`name=${name}`],
    });
    nodes.push(node);
    return node;
  };
  const [first, second, lost] = [await start("db-1"), await start("db-2"), await start("db-3")];
  const run = async (...args: string[]) => {
    const { out } = await invoke([
      ...args,
      "--json",
      "--network",
      network,
      "--seed",
      first.addresses[0] ?? "",
    ]);
    return JSON.parse(out);
  };
  const untilVoting = (voters: readonly Node[]) =>
    vi.waitFor(
      async () => {
        const members: { peer: string; voting: boolean }[] = (
          await run("groups", "status", "mosaik/keyspace")
        ).members;
        const voting = members.filter(({ voting }) => voting).map(({ peer }) => peer);
        expect(voting).toEqual(voters.map(({ peer }) => peer).sort());
      },
      { timeout: 120_000, interval: 2_000 },
    );
  await untilVoting([first, second, lost]);
  await lost.close();
  const successor = await start("db-3");
  await vi.waitUntil(
    () =>
      first.discovery.catalog.value.peers.has(successor.peer) && successor.discovery.joined.value,
    60_000,
  );
  const drain = (name: string) =>
    invoke([
      "data",
      "drain",
      name,
      "--network",
      network,
      "--seed",
      first.addresses[0] ?? "",
      "--timeout",
      "1m",
      ...asAuthority,
    ]);
  const { err } = await drain("db-3");
  expect(err).toContain(`${lost.peer}, which does not answer`);
  expect(err).toContain(`${successor.peer}, which is running`);
  expect(await drain(lost.peer)).toMatchObject({ exitCode: 0 });
  await untilVoting([first, second, successor]);

  const namesOf = (rows: { name: string }[]) => rows.map(({ name }) => name).sort();
  const names = ["db-1", "db-2", "db-3"];
  expect(namesOf((await run("data", "status")).dataNodes)).toEqual(names);
  expect(namesOf((await run("groups", "status", "mosaik/keyspace")).members)).toEqual(names);
  expect(namesOf((await run("peers", "ls")).peers)).toEqual(names);
  expect((await run("groups", "ls")).groups).toMatchObject([{ members: 3, voters: 3 }]);
  expect(await run("status")).toMatchObject({ state: "healthy", problems: [] });
});
