import { type Act, type Stage, sinceUp } from "./act.ts";

/** Differences between a node's map of newest summaries and the dashboard's at the same version. */
function notTheSame({ cluster }: Stage, peer: string): string[] {
  const { view } = cluster.observer;
  const node = view.nodes.get(peer);
  const latest = node?.status?.latest;
  if (latest === undefined || latest.version === 0) return ["it has nothing yet"];
  const here = view.shares.get(latest.version);
  if (here === undefined) return [`version ${latest.version} is not here yet`];
  return here.hash === latest.hash ? [] : [`at version ${latest.version} its state differs`];
}

/** Differences between a node's view and the one that the dashboard folded at the same offset. */
function notTheSameView({ cluster }: Stage, peer: string): string[] {
  const { view } = cluster.observer;
  const node = view.nodes.get(peer);
  const totals = node?.status?.totals;
  if (totals === undefined || totals.size === 0) return ["it has folded nothing yet"];
  const here = view.totals.get(totals.nextOffset);
  if (here === undefined) return [`offset ${totals.nextOffset} is not here yet`];
  return here.hash === totals.hash ? [] : ["it computed a different state from the same summaries"];
}

/** A reader joins late, and must get the complete replicated state. */
export const lateReader: Act = {
  title: "a reader joins late",
  async play(stage) {
    const late = await stage.cluster.supervisor.start("recorder");
    await stage.checks.holds({
      name: "its replica of a shared map matches the other replicas",
      since: late.state.at,
      targetMs: 3_000,
      missing: () => notTheSame(stage, late.state.peer),
      detail: () => {
        const { view } = stage.cluster.observer;
        const node = view.nodes.get(late.state.peer);
        const { size, hash } = node?.status?.latest ?? {};
        return `${size} entries, ${hash}; ${sinceUp(late)}`;
      },
    });
    await stage.checks.holds({
      name: "its view of the event log matches the other nodes' views",
      since: late.state.at,
      targetMs: 5_000,
      missing: () => notTheSameView(stage, late.state.peer),
      detail: () => {
        const node = stage.cluster.observer.view.nodes.get(late.state.peer);
        const { size, hash } = node?.status?.totals ?? {};
        return `${size} entries, ${hash}`;
      },
    });
  },
};
