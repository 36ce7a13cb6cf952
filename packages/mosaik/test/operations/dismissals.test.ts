import { discovery } from "@mosaik/discovery";
import { DisappearedSection } from "@mosaik/discovery/internal";
import { diagnostics } from "@mosaik/transport";
import { expect, test } from "vitest";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";
import { adoptDismissals } from "../../src/operations/dismissals.ts";

test("a reader that was never connected to a peer copies no dismissal of an earlier disappearance", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const reader = await network.start({ discovery: discovery(), diagnostics: diagnostics() });
    const lost = await network.start({ discovery: discovery() });
    await network.sleep(5_000);
    network.kill(lost);
    await network.sleep(60_000);
    const client = await reader.diagnostics.inspect(reader.peer);
    const isCopied = async (earlierMs: number): Promise<boolean> => {
      const record = { tags: [], offers: {}, at: 1_000_000 };
      const dismissal = { ...record, at: record.at - earlierMs, dismissed: true };
      const own = { disappeared: { [lost.peer]: record } };
      const other = { disappeared: { [lost.peer]: dismissal } };
      await adoptDismissals(client, own, [other], new AbortController().signal);
      return (await client.read(DisappearedSection))[lost.peer]?.dismissed === true;
    };
    expect([await isCopied(60_000), await isCopied(15_000)]).toEqual([false, true]);
  });
});
