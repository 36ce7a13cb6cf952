import { defineStream, defineView, type StreamDefinition } from "../../../src/index.ts";
import { insiders } from "../scene.ts";
import { freshNumber, only } from "../stream-tools.ts";
import type { Row } from "../table.ts";

const latestOf = (from: StreamDefinition<number>) =>
  defineView("latest", { from, initial: () => 0, reduce: (_, item) => item });

/** The definitions of visitors. */
const Unguarded = defineStream<number>("salaries");
const UnguardedLatest = latestOf(Unguarded);

const atOnce = { tuning: { snapshotWaitMs: 0 } } as const;

function servesView(way: string, needs: Row["needs"], from: StreamDefinition<number>): Row {
  return {
    way,
    protocols: ["views"],
    needs,
    async setUp(scene) {
      // In the row about the rule, the grant is not what stops a visitor.
      const reader = await scene.start(
        needs === "insiders" ? { grants: { "*": ["serve:view:latest"] } } : {},
      );
      return (visitor) => {
        const view = reader.views.read(latestOf(from));
        visitor.views.fold(UnguardedLatest, atOnce);
        const producer = visitor.streams.produce(Unguarded, { allow: only(visitor) });
        return freshNumber(scene, producer, (number) => view.get("") === number);
      };
    },
  };
}

export const rows: readonly Row[] = [
  {
    way: "to consume a stream reads a view of it",
    protocols: ["views"],
    needs: "insiders",
    async setUp(scene) {
      const Salaries = defineStream<number>("salaries", { allow: { consume: insiders } });
      const office = await scene.start();
      office.views.fold(latestOf(Salaries), atOnce);
      const producer = office.streams.produce(Salaries);
      return ({ views }) => {
        const view = views.read(UnguardedLatest);
        return freshNumber(scene, producer, (number) => view.get("") === number);
      };
    },
  },
  servesView(
    "to produce a stream serves a view of it",
    "insiders",
    defineStream<number>("salaries", { allow: { produce: insiders } }),
  ),
  servesView("in a grant serves a view", ["serve:view:latest"], Unguarded),
];
