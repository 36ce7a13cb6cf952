/** @module-tag slow */

import { expect, it } from "vitest";
import { inCluster } from "../../cluster.ts";
import { numbers } from "../setup.ts";

it.each([{}, { delayMs: 60_000 }, { key: "ann" }])(
  "a transaction adds 6,700 jobs with %o",
  (options) =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const Jobs = numbers();
      await node.transaction(async (tx) => {
        for (let n = 0; n < 6_700; n++) await tx.open(Jobs).add(n, options);
      });
      const { waiting, delayed } = (await (await node.open(Jobs)).status()).counts;
      expect(waiting + delayed).toBe(6_700);
    }),
);
