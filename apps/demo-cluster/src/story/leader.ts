import { isMosaikError } from "mosaik";
import { readBooks } from "../credits.ts";
import { discrepancies, type LedgerGroup, type LedgerState } from "../ledger.ts";
import { patiently } from "../shared-data.ts";
import { type Act, memberOf, type Stage, sinceUp } from "./act.ts";
import { poll } from "./polling.ts";

/** The aggregator that leads the group, by its name. */
function leaderOf({ cluster }: Stage): string | undefined {
  const { view } = cluster.observer;
  const leader = view.ledger?.status.leader;
  const member = view.ledger?.status.members.find(({ id }) => id === leader);
  return member === undefined ? undefined : view.nodes.get(member.peer)?.name;
}

/** Reasons why a member is not yet a voter that has applied everything up to a position. */
function notVoting({ cluster }: Stage, peer: string, position: number): string[] {
  const { view } = cluster.observer;
  const member = view.ledger?.status.members.find((one) => one.peer === peer);
  const node = view.nodes.get(peer);
  const applied = node?.status?.ledger?.applied ?? 0;
  if (member === undefined) return ["it is not a member"];
  if (!member.voting) return ["it is a learner"];
  return applied >= position ? [] : [`it has applied ${applied} of ${position}`];
}

/** Reads the state that a majority confirms. On a busy machine they may elect a leader in the meantime. */
async function readLedger(ledger: LedgerGroup, signal: AbortSignal): Promise<LedgerState> {
  for (;;) {
    await ledger.when.online({ signal });
    try {
      return (await ledger.query("state", undefined, { consistency: "strong" })).value;
    } catch (error) {
      if (signal.aborted || !isMosaikError(error) || !error.retryable) throw error;
    }
  }
}

/** Compares the acknowledged entries of all writers with the replicated state. */
export async function compareLedger({ cluster, checks }: Stage): Promise<void> {
  const { view, ledger } = cluster.observer;
  const acknowledged = new Map(view.acknowledged);
  const name = "no acknowledged entry was lost or applied twice";
  try {
    const state = await readLedger(ledger, AbortSignal.timeout(60_000));
    const wrong = discrepancies(acknowledged, state);
    const ok = state.entries > 0 && wrong.length === 0;
    const whole = `${state.entries} entries of ${acknowledged.size} writers, ${state.readings} readings`;
    checks.note({ name, ok, detail: wrong.length === 0 ? whole : wrong.join(", ") });
  } catch (error) {
    checks.note({
      name,
      ok: false,
      detail: error instanceof Error ? error.message : String(error),
    });
  }
}

/** The leader of the aggregators' group is killed while all of them write. */
export const leaderDies: Act = {
  title: "the leader of the aggregators' group is killed under load",
  async play(stage) {
    const { supervisor, observer } = stage.cluster;
    const { view } = observer;
    await stage.checks.holds({
      name: "the aggregators have formed a Raft group and write to its ledger",
      targetMs: 3_000,
      missing: () => {
        if (leaderOf(stage) === undefined) return ["it has no leader"];
        return (view.ledger?.state.entries ?? 0) > 0 ? [] : ["nothing was written"];
      },
      detail: () => `${leaderOf(stage)} leads ${view.ledger?.status.members.length} members`,
    });
    using books = poll(() => readBooks(observer.node));
    await stage.checks.holds({
      name: "they are also data nodes, and transfer credits in transactions",
      targetMs: 1_000,
      missing: () => {
        // On a busy machine an election may have begun since the last check, and then there would be nobody to kill.
        if (leaderOf(stage) === undefined) return ["the group has no leader"];
        return (books.value?.transfers ?? 0) > 0 ? [] : ["no credit was moved"];
      },
    });
    const victim = memberOf(stage, leaderOf(stage) ?? "");
    const term = view.ledger?.status.term ?? 0;
    const killedAt = performance.now();
    await supervisor.kill(victim.name);
    let entries: number | undefined;
    await stage.checks.holds({
      name: "a new leader is elected and commits entries",
      since: killedAt,
      targetMs: 2_000,
      missing: () => {
        const { status, state } = view.ledger ?? {};
        if (status === undefined || state === undefined || status.term <= term) {
          return ["there is no new leader"];
        }
        entries ??= state.entries;
        return state.entries > entries ? [] : ["nothing was committed since"];
      },
      detail: () => `${leaderOf(stage)} after ${victim.name}, in term ${view.ledger?.status.term}`,
    });
    await compareLedger(stage);
    const before = await patiently(() => readBooks(observer.node));
    await stage.checks.holds({
      name: "transactions continue without that data node",
      since: killedAt,
      targetMs: 3_000,
      missing: () =>
        (books.value?.transfers ?? 0) > before.transfers ? [] : ["nothing was moved since"],
    });
    const { transfers, given, taken } = books.value ?? before;
    stage.checks.note({
      name: "every transaction was applied completely or not at all",
      ok: given === transfers && taken === transfers,
      detail: `${transfers} transfers, ${given} credits given, ${taken} taken`,
    });
    const again = await supervisor.start(victim.role, victim.name);
    const position = view.ledger?.status.applied ?? 0;
    await stage.checks.holds({
      name: "the killed member restarts as the same voter and catches up",
      since: again.state.at,
      targetMs: 4_000,
      missing: () => {
        const same = again.state.peer === victim.state.peer ? [] : ["it is another peer"];
        return [...same, ...notVoting(stage, again.state.peer, position)];
      },
      detail: () => sinceUp(again),
    });
  },
};
