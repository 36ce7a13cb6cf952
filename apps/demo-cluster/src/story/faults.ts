import { Online } from "../contract.ts";
import {
  type Act,
  checkFlowWithout,
  livePeers,
  memberOf,
  notFlowing,
  sinceUp,
  unconverged,
} from "./act.ts";
import { keyOf, missingPeers, stillKnowing } from "./expectations.ts";
import { readingsWithout } from "./measures.ts";

/** A process is killed (SIGKILL) and started again, as a new peer of the same tags. */
export const killAndRestart: Act = {
  title: "a sensor is killed and comes back",
  async play(stage) {
    const { supervisor, observer } = stage.cluster;
    const victim = memberOf(stage, "sensor-2");
    await using online = await observer.node.presence.watch(Online, "sensor");
    const isOnline = (pid: number): boolean =>
      online.entries().some(({ metadata }) => metadata.pid === pid);
    await stage.checks.holds({
      name: "presence lists the sensor as online",
      targetMs: 1_000,
      missing: () => (isOnline(victim.pid) ? [] : [`${victim.name} is not listed`]),
    });
    const killedAt = performance.now();
    await supervisor.kill(victim.name);
    await stage.checks.holds({
      name: "all nodes notice that it is gone",
      since: killedAt,
      targetMs: 3_000,
      missing: () => stillKnowing(observer.view, victim.state.peer),
      detail: () => `${victim.name}, noticed by ${observer.view.present.length} nodes`,
    });
    await stage.checks.holds({
      name: "its presence entry disappears with it",
      since: killedAt,
      targetMs: 3_000,
      missing: () => (isOnline(victim.pid) ? [`${victim.name} is still listed`] : []),
    });
    const again = await supervisor.start(victim.role, victim.name);
    await stage.checks.holds({
      name: "its data flows again after its restart",
      since: again.state.at,
      targetMs: 2_000,
      missing: () => notFlowing(stage, "from", again.state.peer),
      detail: () => sinceUp(again),
    });
  },
};

/** A process is suspended for a while, as on an overloaded machine. */
export const pauseAndResume: Act = {
  title: "a sensor is paused for two seconds",
  async play(stage) {
    const { supervisor, observer } = stage.cluster;
    const { view } = observer;
    const { name, state } = memberOf(stage, "sensor-3");
    supervisor.pause(name);
    await stage.checks.pass(2_000);
    const before = view.links.filter((link) => link.from === state.peer);
    supervisor.resume(name);
    await stage.checks.holds({
      name: "it continues over the same subscriptions",
      targetMs: 1_000,
      missing: () => {
        const now = new Map(view.links.map((link) => [keyOf(link), link.items]));
        return before
          .filter((link) => (now.get(keyOf(link)) ?? 0) <= link.items)
          .map((link) => `no new item on ${link.stream}`);
      },
      detail: () => `${before.length} subscriptions`,
    });
  },
};

/** The seed dies; only nodes that join need it. */
export const seedDies: Act = {
  title: "the seed dies and comes back",
  async play(stage) {
    const { supervisor, observer } = stage.cluster;
    const { view } = observer;
    const { name, state } = memberOf(stage, "seed");
    const before = readingsWithout(view, state.peer);
    const killedAt = performance.now();
    await supervisor.kill(name);
    await stage.checks.holds({
      name: "all nodes notice that the seed is gone",
      since: killedAt,
      targetMs: 3_000,
      missing: () => stillKnowing(view, state.peer),
    });
    await checkFlowWithout(stage, {
      name: "data keeps flowing without the seed",
      peer: state.peer,
      before,
    });
    const again = await supervisor.start("seed", name);
    await stage.checks.holds({
      name: "the seed is found again at its address",
      since: again.state.at,
      targetMs: 5_000,
      missing: () => missingPeers(view, livePeers(stage)),
    });
  },
};

/** A node is cut off in both directions. No connection is closed, so the others must detect it. */
export const partitionAndHeal: Act = {
  title: "an aggregator is cut off from the network",
  async play(stage) {
    const { supervisor, observer } = stage.cluster;
    const { name, state } = memberOf(stage, "aggregator-2");
    supervisor.partition(name);
    await stage.checks.holds({
      name: "all nodes notice that it is cut off",
      targetMs: 15_000,
      missing: () => stillKnowing(observer.view, state.peer),
    });
    supervisor.heal(name);
    await stage.checks.holds({
      name: "all nodes reconnect when the partition ends",
      targetMs: 10_000,
      missing: () => unconverged(stage),
    });
    // Its first report may be from before it has learned what the partition cost, which the next act would take for a loss.
    const inputs = () => observer.view.links.filter((link) => link.to === state.peer);
    const before = new Map(inputs().map((link) => [keyOf(link), link.items]));
    await stage.checks.holds({
      name: "it receives new readings from every sensor",
      targetMs: 1_000,
      missing: () => [
        ...notFlowing(stage, "to", state.peer),
        ...inputs()
          .filter((link) => link.items === before.get(keyOf(link)))
          .map((link) => `no new item on ${link.stream}`),
      ],
    });
  },
};
