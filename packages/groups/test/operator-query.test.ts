import { discovery } from "@mosaik/discovery";
import { rawCodec } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { expect, test } from "vitest";
import { defineMachine, groups, lanTimings, type MachineDefinition } from "../src/index.ts";
import { GroupsSection, queryMember } from "../src/internal.ts";
import { at, type Cluster, inCluster, testKey } from "./cluster.ts";

const rules = {
  initial: () => ({ total: 7 }),
  apply: {},
  commandCodec: rawCodec,
  resultCodec: rawCodec,
};
const Till = defineMachine("till", {
  ...rules,
  query: {
    total: (state) => state.total,
    echo: (_, input: unknown) => input,
    repeat: (_, text: string) => text.repeat(300_000),
    // Whoever reads this answer to its end finds that it is not plain data.
    long: () => ["x".repeat(600_000), new WeakMap()],
    instance: () => ({ cache: new WeakMap() }),
    late: () => Promise.reject(new Error("too late")),
    fail: () => {
      throw new RangeError("no such drawer");
    },
  },
});

/** Starts a member for each machine. The first member inspects itself. */
async function start(cluster: Cluster, machines: readonly MachineDefinition[], founders = 2) {
  const members = [];
  for (const machine of machines) {
    const services = { discovery: discovery(), groups: groups(), diagnostics: diagnostics() };
    const node = await cluster.start(services, { seededWith: "all" });
    const options = { key: testKey(), founders, timings: lanTimings, storage: "memory" } as const;
    members.push({ node, group: await node.groups.join(machine, options) });
  }
  const { node, group } = at(members, 0);
  const inspection = await node.diagnostics.inspect(node.peer);
  const ask = (name: string, input?: unknown) =>
    queryMember(inspection, { group: group.id, name, input });
  return { members, group, inspection, ask };
}

test("inputs and answers keep their types, whatever the codecs of the machine", () =>
  inCluster(async (cluster) => {
    const { group, ask } = await start(cluster, [Till, Till]);
    await group.when.online();
    for (const value of [undefined, null, new Map([[7n, new Date(5)]]), Uint8Array.of(1)])
      expect(await ask("echo", value)).toMatchObject({ value, online: true });
  }));

test("a query that fails says why, and the member goes on", () =>
  inCluster(async (cluster) => {
    const { group, ask } = await start(cluster, [Till, Till]);
    await group.when.online();
    for (const [name, code, words] of [
      ["fail", "HANDLER_FAILED", "threw RangeError: no such drawer"],
      ["instance", "HANDLER_FAILED", "answer.cache"],
      ["late", "HANDLER_FAILED", "must be synchronous"],
      ["long", "TOO_LARGE", "larger than 500"],
      ["repeat", "TOO_LARGE", "larger than 500"],
      ["toString", "NOT_FOUND", 'it has "echo", "fail"'],
    ] as const) {
      const message = expect.stringContaining(words);
      await expect(ask(name, "é")).rejects.toMatchObject({ code, message });
    }
    expect(await ask("total")).toMatchObject({ value: 7, online: true });
  }));

test("without a quorum, a member answers and says that it is offline", () =>
  inCluster(async (cluster) => {
    const { members, group, ask } = await start(cluster, [Till, Till]);
    await group.when.settled();
    cluster.kill(at(members, 1).node);
    await group.when.offline();
    expect(await ask("total")).toMatchObject({ value: 7, online: false });
  }));

test("a member that never had the state does not answer with the initial state", () =>
  inCluster(async (cluster) => {
    const { ask } = await start(cluster, [Till]);
    await expect(ask("total")).rejects.toMatchObject({ code: "UNAVAILABLE" });
  }));

test("during a rollout, only the queries of the version in force are listed and answered", () =>
  inCluster(async (cluster) => {
    const query = { total: () => 0, added: () => 0 };
    const Next = defineMachine("till", { ...rules, version: 2, previous: Till, query });
    const { group, inspection, ask } = await start(cluster, [Next, Till]);
    await group.when.online();
    expect((await inspection.read(GroupsSection))[group.id]?.queries).toEqual(["total"]);
    await expect(ask("added")).rejects.toThrow('version 1 of the machine "till" is in force');
  }));
