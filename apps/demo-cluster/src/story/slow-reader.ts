import { Pace } from "../contract.ts";
import { type Act, checkFlowWithout } from "./act.ts";
import { stillKnowing } from "./expectations.ts";
import { droppedFor, readingsWithout, untold } from "./measures.ts";

/** A consumer reads much more slowly than the sensors send, then catches up and leaves. */
export const slowReader: Act = {
  title: "a consumer reads far too slowly",
  async play(stage) {
    const { checks } = stage;
    const { supervisor, observer } = stage.cluster;
    const { view } = observer;
    const slow = await supervisor.start("slow-reader");
    const { peer } = slow.state;
    const before = readingsWithout(view, peer);
    await checks.holds({
      name: "the sensors drop its oldest readings",
      targetMs: 8_000,
      missing: () =>
        [...droppedFor(view.present, peer)].flatMap(([name, count]) =>
          count === 0 ? [`${name} has dropped nothing`] : [],
        ),
    });
    await checkFlowWithout(stage, { name: "it does not delay the other consumers", peer, before });
    await observer.node.topics.publish(Pace, slow.name, { restMs: 0 });
    await checks.holds({
      name: "a message on a topic speeds it up, and it learns exactly how much it missed",
      targetMs: 3_000,
      missing: () => untold(view.present, peer),
      detail: () => `${[...droppedFor(view.present, peer).values()].join(" + ")} readings`,
    });
    const leftAt = performance.now();
    await supervisor.leave(slow.name);
    await checks.holds({
      name: "it leaves gracefully, and all nodes know at once",
      since: leftAt,
      targetMs: 2_000,
      missing: () => {
        const reason = view.nodes.get(peer)?.departed?.reason ?? "left";
        const wrong = reason === "left" ? [] : [`its departure was recorded as ${reason}`];
        return [...stillKnowing(view, peer), ...wrong];
      },
    });
  },
};
