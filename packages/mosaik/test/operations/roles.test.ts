import { discovery } from "@mosaik/discovery";
import { diagnostics } from "@mosaik/transport";
import { watchNetwork } from "mosaik/operations";
import { expect, test } from "vitest";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";

test("a role is the earliest plain tag that a program gave and has not removed, also after a crash", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const start = (tags: string[]) =>
      network.start({ discovery: discovery(), diagnostics: diagnostics() }, { tags });
    const reader = await start(["reader", "aws"]);
    const sensor = await start(["name=s-1", "sensor", "aws"]);
    await reader.connect(sensor.addresses[0] ?? "");
    using watch = watchNetwork(reader);
    const rolesAfter = async (ms: number) => {
      await network.sleep(ms);
      return watch.assess().roles.map(({ role, now }) => `${role} ${now}`);
    };
    expect(await rolesAfter(5_000)).toEqual(["reader 1", "sensor 1"]);
    const { tags = [] } = reader.discovery.catalog.value.peers.get(sensor.peer) ?? {};
    expect([...tags]).toEqual(["aws", "name=s-1", "sensor"]);

    sensor.discovery.removeTags("sensor");
    sensor.discovery.addTags("sensor");
    expect(await rolesAfter(5_000)).toEqual(["aws 1", "reader 1"]);
    sensor.discovery.removeTags("aws");
    sensor.discovery.addTags("aws");
    expect(await rolesAfter(5_000)).toEqual(["reader 1", "sensor 1"]);

    network.kill(sensor);
    expect(await rolesAfter(60_000)).toEqual(["reader 1", "sensor 0"]);
  });
});
