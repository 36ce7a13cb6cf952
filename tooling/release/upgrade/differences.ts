import { deepStrictEqual, match, ok } from "node:assert";
import { defineQueue, isMosaikError, type Node } from "mosaik";
import { z } from "zod";
import type { Scene } from "../../../packages/mosaik/test/soak/story.ts";
import { takeSoldOutItem } from "../../../packages/mosaik/test/soak/workloads/pulse.ts";
import { call } from "../../../packages/store/src/engine/operation.ts";
import { setQueueMode } from "../../../packages/store/src/work/jobs/queue/operations/transitions/managing.ts";
import { next, wordings } from "./next-release.ts";
import type { PauseMeter } from "./pauses.ts";

const Probes = defineQueue("probes", { schema: z.null() });
/** The new operation, as far as a client has to know it. */
const toggleMode = { ...setQueueMode, name: "queue.toggle-mode" };

/**
 * Provokes all that the made-up next release does differently, and throws unless it happens as it should. The wording
 * is that of a running data node. All else switches when the last data node has been upgraded, and no sooner.
 */
export async function expectDifferences(
  { cluster, node, note }: Scene,
  meter: PauseMeter,
): Promise<void> {
  const { dataNodes } = cluster;
  const isUpgraded = dataNodes.every(({ release }) => release === next);
  const level = isUpgraded ? 2 : 1;
  const replicas = () => dataNodes.flatMap(({ status }) => Object.values(status?.holds ?? {}));
  const hasLevel = () =>
    replicas().every(
      ({ version, machineVersion }) => version === level && machineVersion === level,
    );
  if (isUpgraded) await cluster.expect("all spaces have switched", hasLevel);
  ok(hasLevel(), `a space has switched too early: ${JSON.stringify(replicas())}`);
  await cluster.expect(
    `the state machine's group has version ${level}`,
    () => meter.version >= level,
  );
  ok(meter.version === level, "the state machine's group has switched too early");

  const message = await cluster.insist(() => takeSoldOutItem(node));
  const possible = dataNodes
    .filter(({ pid }) => pid !== undefined)
    .map(({ release }) => (release === next ? wordings.next : wordings.present));
  const wording = possible.find((words) => message.includes(words));
  ok(wording, `no running data node words its error like this: ${message}`);

  const { refusal, ...seen } = await cluster.insist(() => probeQueue(node));
  const expected = isUpgraded
    ? { isPromoted: false, state: "delayed", mode: "running" }
    : { isPromoted: true, state: "waiting", mode: "paused" };
  deepStrictEqual(seen, expected);
  match(refusal ?? "none", isUpgraded ? /^none$/ : /queue\.toggle-mode.*upgrade/);
  note(
    isUpgraded ? "after the switch" : "before the switch",
    `"${wording}", a promoted job is ${seen.state}, ${refusal ?? "the new operation works"}`,
  );
}

/** Promotes a delayed job of a paused queue, and then tries to resume the queue with the new operation. */
async function probeQueue(node: Node) {
  const queue = await node.open(Probes);
  await queue.pause();
  const { id } = await queue.add(null, { delayMs: 3_600_000 });
  const isPromoted = await queue.promote(id);
  const state = (await queue.get(id))?.state;
  let refusal: string | undefined;
  try {
    await node.data.client.run(call(Probes, toggleMode, "paused"));
  } catch (error) {
    if (!isMosaikError(error, "UNSUPPORTED")) throw error;
    refusal = error.message;
  }
  return { isPromoted, state, refusal, mode: (await queue.status()).mode };
}
