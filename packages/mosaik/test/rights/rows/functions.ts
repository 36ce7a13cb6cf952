import { z } from "zod";
import { type CallContext, defineFunction, itemsOf } from "../../../src/index.ts";
import { insiders } from "../scene.ts";
import type { Row } from "../table.ts";

export const rows: readonly Row[] = [
  {
    way: "calls a function",
    protocols: ["functions"],
    needs: "insiders",
    async setUp(scene) {
      const bank = await scene.start();
      let runs = 0;
      const Ping = defineFunction<number, number>("ping");
      const Pay = defineFunction<number, number>("pay");
      bank.functions.serve(Ping, (number) => number);
      bank.functions.serve(Pay, () => ++runs, { allow: insiders });
      return ({ functions }) =>
        async () => {
          const before = runs;
          // The first call of a turn travels alone. The others arrive together, before any rule can answer.
          const first = functions.call(Ping, 0);
          await Promise.allSettled([first, ...[1, 2, 3].map((at) => functions.call(Pay, at))]);
          return runs > before;
        };
    },
  },
  {
    way: "keeps reading the answer of a streaming call",
    protocols: ["functions"],
    needs: "insiders",
    async setUp(scene) {
      const bank = await scene.start();
      const Ticks = defineFunction("ticks", { input: z.null(), output: itemsOf(z.number()) });
      async function* tick(_: null, { signal }: CallContext) {
        while (!signal.aborted) yield await scene.world.sleep(100).then(() => scene.clock.now());
      }
      bank.functions.serve(Ticks, tick, { allow: insiders });
      return ({ functions }) => {
        let sentAt = 0;
        const read = async (): Promise<void> => {
          for await (sentAt of await functions.call(Ticks, null));
        };
        read().catch(() => {}); // a refusal shows as silence
        return () => {
          const since = scene.clock.now();
          return scene.comesTrue(() => sentAt > since);
        };
      };
    },
  },
];
