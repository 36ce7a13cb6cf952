import { defineFunction } from "../../../src/index.ts";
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
];
