// A leader serves a function, and its callers follow it through a failover and a hand-over.
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { createGroupKey, defineFunction, defineMachine, silentLogger } from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

const Submit = defineFunction("submit", {
  input: z.string(),
  output: z.string(),
  idempotent: true,
});
const Chain = defineMachine("chain", { initial: () => ({}), apply: { seal: () => {} } });

/** Starts three candidates whose leader serves `Submit` without a signal, and a caller that has reached it. */
async function start(how: "group.lead" | "node.lead") {
  const cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const key = createGroupKey();
  const leaders: TestNode[] = [];
  const slow = { runs: 0 };
  const run = (node: TestNode) => () => {
    leaders.push(node);
    node.functions.serve(Submit, async (input) => {
      if (input === "slow") {
        slow.runs++;
        await node.sleep(9_000);
      }
      return node.peer;
    });
  };
  for (const _ of [1, 2, 3]) {
    const node = await cluster.addNode({ hasDisk: true });
    if (how === "node.lead") void node.lead("sequencer", run(node), { leaseMs: 2_000 });
    else void (await node.groups.join(Chain, { key, founders: 3 })).lead(run(node)).catch(() => {});
  }
  const caller = await cluster.addNode();
  const submit = (input: string) => caller.functions.call(Submit, input);
  await submit("first");
  const leader = leaders.at(-1);
  if (leader === undefined) throw new Error("a call was answered without a leader");
  const successor = () => leaders.slice(leaders.lastIndexOf(leader) + 1).at(-1);
  return { cluster, leader, successor, slow, submit, [Symbol.asyncDispose]: () => cluster.close() };
}

describe.each(["group.lead", "node.lead"] as const)(
  "the callers of a function served in %s",
  (how) => {
    test("get an answer within a second of the start of a paused leader's successor", {
      tags: "slow",
    }, async () => {
      await using scene = await start(how);
      const { cluster, leader, successor } = scene;
      cluster.pause(leader);
      let answer: string | undefined;
      void scene.submit("next").then((peer) => {
        answer = peer;
      });
      while (successor() === undefined) await cluster.advance(50);
      await cluster.advance(950);
      expect(answer).toBe(successor()?.peer);
      cluster.resume(leader);
    });

    test("keep their calls at a closing leader, even beside its successor", {
      tags: "slow",
    }, async () => {
      await using scene = await start(how);
      const { cluster, leader, successor, slow } = scene;
      const answer = scene.submit("slow");
      await cluster.advance(100);
      const closing = leader.close();
      await cluster.advance(4_500);
      expect(successor()?.peer).toBeUndefined();
      await cluster.advance(3_000);
      expect(await scene.submit("next")).toBe(successor()?.peer);
      expect(await answer).toBe(leader.peer);
      expect(slow.runs).toBe(1);
      await closing;
    });
  },
);
