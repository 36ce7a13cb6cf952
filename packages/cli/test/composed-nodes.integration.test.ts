import { createGroupKey, createNode, silentLogger } from "mosaik";
import {
  composeNode,
  discovery,
  groups,
  libp2pTransport,
  memoryStorage,
  noMachine,
} from "mosaik/advanced";
import { expect, test } from "vitest";
import { invoke } from "./invoke.ts";

test("commands name a node without diagnostics, and give no all-clear for its group", async () => {
  const network = "composed";
  const listen = ["127.0.0.1:0"];
  await using standard = await createNode({ network, listen, mdns: false, log: silentLogger });
  await using bare = await composeNode({
    network,
    tags: ["name=bare"],
    seeds: standard.addresses,
    transport: libp2pTransport({ listen, mdns: false }),
    services: { discovery: discovery(), groups: groups() },
  });
  const key = createGroupKey();
  const members = await Promise.all(
    [standard, bare].map((node) =>
      node.groups.join(noMachine, { key, founders: 2, storage: memoryStorage() }),
    ),
  );
  await Promise.all(members.map((member) => member.when.online()));
  const run = (command: string) =>
    invoke([...command.split(" "), "-n", network, "--seed", standard.addresses[0] ?? ""]);

  const text = "1 node could not be inspected: there is no diagnostics service on bare";
  expect((await run("groups ls")).err).toContain(text);
  for (const command of ["groups status ledger", "functions call greet"]) {
    const { err } = await run(command);
    expect(err).toContain(text);
    expect(err).toContain("add diagnostics()");
  }
  const checked = await run("groups status mosaik/none --check");
  expect(checked.err).toContain("1 of 2 nodes has no diagnostics service");
  expect(checked.exitCode).toBe(7);
});
