import { collections, defineMap } from "@mosaik/collections";
import { discovery } from "@mosaik/discovery";
import { createGroupKey, groups, lanTimings } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { z } from "zod";
import { SimulatedNetwork } from "../../../packages/discovery/test/simulated-network.ts";
import type { Figures } from "../run-cases.ts";
import { writersCount } from "./calls.ts";

const Prices = defineMap("prices", {
  durability: "memory",
  schema: z.number(),
});
/** Writes, one after the other, whose processor time is measured. */
const writesCount = 100;

/**
 * Readers that open a map at the same moment, each on a node of its own, in this process and in virtual
 * time: the processor time of all nodes together, that of the writers and of the readers. The nodes have
 * found each other before, which is not measured.
 */
export async function benchReaders(count: number): Promise<Figures> {
  const network = new SimulatedNetwork({ latencyMs: [1, 3] });
  const { world } = network;
  const key = createGroupKey();
  const options = () => ({ key, storage: memoryStorage(), timings: lanTimings });
  const start = () =>
    network.start({ discovery: discovery(), groups: groups(), collections: collections() });
  const startAll = (nodes: number) => Promise.all(Array.from({ length: nodes }, start));
  const figures: Record<string, number> = { readers: count };
  await network.run(async () => {
    const members = await startAll(writersCount);
    const [writer] = await Promise.all(
      members.map((node) =>
        node.collections.writer(Prices, { ...options(), founders: writersCount }),
      ),
    );
    if (writer === undefined) throw new Error("no writer");
    await writer.when.online();
    const nodes = await startAll(count);
    await Promise.all(nodes.map((node) => node.discovery.when.discovered({ atLeast: count })));

    await network.sleep(5_000); // their announcements are still on the way
    const joining = measure(world);
    const readers = await Promise.all(
      nodes.map((node) => node.collections.reader(Prices, options())),
    );
    await Promise.all(readers.map((reader) => reader.when.online()));
    const joined = joining();
    const writing = measure(world);
    for (let price = 1; price <= writesCount; price++) await writer.set("nail", price);
    await Promise.all(readers.map((reader) => reader.when.reaches(writer.version)));
    const wrote = writing();
    if (readers.some((reader) => reader.get("nail") !== writesCount))
      throw new Error("a write is missing");
    Object.assign(figures, {
      onlineMs: Math.round(joined.virtualMs),
      joinCpuMs: Math.round(joined.cpuMs),
      joinCpuMsPerReader: Math.round((joined.cpuMs * 100) / count) / 100,
      writeMs: Math.round(wrote.virtualMs / writesCount),
      writeCpuMs: Math.round((wrote.cpuMs * 100) / writesCount) / 100,
    });
  });
  return figures;
}

/** Starts a measurement; the returned function ends it. */
function measure(world: { readonly elapsedMs: number }) {
  const [cpu, sinceMs] = [process.cpuUsage(), world.elapsedMs];
  return () => {
    const { user, system } = process.cpuUsage(cpu);
    return { cpuMs: (user + system) / 1_000, virtualMs: world.elapsedMs - sinceMs };
  };
}
