import { watchNetwork } from "mosaik/operations";
import { readBooks } from "../credits.ts";
import { type Act, memberOf } from "./act.ts";
import { poll } from "./polling.ts";

/** The leader of the data nodes is suspended. Its connections stay open, so nobody is told. */
export const leaderFreezes: Act = {
  title: "the leader of the data nodes freezes",
  async play(stage) {
    const { checks } = stage;
    const { supervisor, observer } = stage.cluster;
    using watch = watchNetwork(observer.node);
    using verdict = poll(async () => watch.assess());
    let leader: string | undefined;
    await checks.holds({
      name: "the verdict of `mosaik status` knows who leads the data nodes",
      targetMs: 2_000,
      missing: () => {
        leader ??= verdict.value?.groups.find(({ name }) => name === "mosaik/keyspace")?.leaderName;
        return leader === undefined ? ["it knows no leader"] : [];
      },
    });
    if (leader === undefined) return;

    const { name, state } = memberOf(stage, leader);
    const frozenAt = performance.now();
    supervisor.pause(name);
    try {
      using books = poll(() => readBooks(observer.node));
      let before: number | undefined;
      await checks.holds({
        name: "writes resume while it is frozen",
        since: frozenAt,
        targetMs: 3_000,
        missing: () => {
          before ??= books.value?.transfers;
          return (books.value?.transfers ?? 0) > (before ?? 0) ? [] : ["nothing was moved since"];
        },
      });
      let title: string | undefined;
      await checks.holds({
        name: "the verdict names the frozen node",
        since: frozenAt,
        targetMs: 8_000,
        missing: () => {
          title ??= verdict.value?.problems.find((one) => one.causedBy.includes(state.peer))?.title;
          return title === undefined ? [`no problem is caused by ${name}`] : [];
        },
        detail: () => title ?? "",
      });
    } finally {
      supervisor.resume(name);
    }
  },
};
