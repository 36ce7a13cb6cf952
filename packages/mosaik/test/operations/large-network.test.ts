/** @module-tag slow */

import { discovery } from "@mosaik/discovery";
import { toolTag } from "@mosaik/primitives/internal";
import { defineProblem, diagnostics, type ServiceContext } from "@mosaik/transport";
import { watchNetwork } from "mosaik/operations";
import { expect, test } from "vitest";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";

test("a watch reads every node of a large network in turn, and names those for which it had no time", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const services = () => ({ discovery: discovery(), diagnostics: diagnostics() });
    const reader = await network.start(services(), { tags: [toolTag] });
    const contexts: ServiceContext[] = [];
    const create = (context: ServiceContext) => {
      contexts.push(context);
      return { close: async () => {} };
    };
    for (let count = 0; count < 70; count++) {
      const tags = ["sensor", `name=sensor-${count}`];
      await network.start({ ...services(), sensor: { dependencies: [], create } }, { tags });
    }
    const { catalog } = reader.discovery;
    await network.until(() => catalog.value.peers.size === 70, 60_000);
    {
      using hasty = watchNetwork(reader);
      expect((await hasty.settle({ timeoutMs: 800 })).problems).toMatchObject([
        { severity: "warning", title: "7 of 70 nodes have not been read yet" },
      ]);
    }

    using watch = watchNetwork(reader);
    const { summary, roles } = await watch.settle();
    expect(summary).toBe("70 nodes, no problems");
    expect(roles).toEqual([{ role: "sensor", now: 70, usual: 70 }]);
    expect(watch.reports.filter(({ node }) => node === undefined)).toEqual([]);

    const Cold = defineProblem("sensor.cold", {
      severity: "warning",
      title: (_, node) => `${node} is cold`,
      remedy: "heat it",
    });
    for (const context of contexts) context.diagnostics.problems().set(Cold, {}, "it is cold");
    await network.sleep(5_000);
    expect(watch.assess().problems).toHaveLength(70);
  });
});
