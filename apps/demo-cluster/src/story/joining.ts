import { type Act, notFlowing, type Stage, sinceUp, unconverged } from "./act.ts";
import { missingLinks } from "./expectations.ts";

/** All nodes start at once. Returns the time until they have converged. */
export async function join(stage: Stage): Promise<number> {
  const { view } = stage.cluster.observer;
  const members = await stage.cluster.started;
  const spawnedAt = Math.max(...members.map((member) => member.spawnedAt));
  const result = await stage.checks.holds({
    name: "all nodes find each other, and consumers connect to producers",
    since: Math.max(...members.map((member) => member.state.at)),
    targetMs: 3_000,
    missing: () => unconverged(stage),
    detail: () => {
      const inAll = Math.round(performance.now() - spawnedAt);
      const what = `${view.present.length} nodes, ${view.links.length} subscriptions`;
      return `${what}, from the moment the last node was up; ${inAll} ms from the last process's start`;
    },
  });
  await stage.checks.holds({
    name: "sensors set their clocks with a remote call, and every stream carries data",
    targetMs: 3_000,
    missing: () => missingLinks(view, { itemsMin: 1 }),
  });
  return result.ms ?? 0;
}

/** A consumer joins a cluster that has been running. */
export const newConsumer: Act = {
  title: "a new consumer joins",
  async play(stage) {
    const late = await stage.cluster.supervisor.start("aggregator");
    await stage.checks.holds({
      name: "it receives items from every producer",
      since: late.state.at,
      targetMs: 2_000,
      missing: () => notFlowing(stage, "to", late.state.peer),
      detail: () => sinceUp(late),
    });
  },
};
