import { discovery } from "@mosaik/discovery";
import { toolTag } from "@mosaik/primitives/internal";
import { diagnostics } from "@mosaik/transport";
import { watchNetwork } from "mosaik/operations";
import { expect, test } from "vitest";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";

test("all nodes of a large network count, also those whose diagnostics are not read", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const services = () => ({ discovery: discovery(), diagnostics: diagnostics() });
    const reader = await network.start(services(), { tags: [toolTag] });
    for (let count = 0; count < 70; count++) await network.start(services(), { tags: ["sensor"] });
    const { catalog } = reader.discovery;
    await network.until(() => catalog.value.peers.size === 70, 60_000);
    using watch = watchNetwork(reader);
    const { summary, roles } = await watch.settle();
    expect(summary).toBe("70 nodes, no problems");
    expect(roles).toEqual([{ role: "sensor", now: 70, usual: 70 }]);
  });
});
