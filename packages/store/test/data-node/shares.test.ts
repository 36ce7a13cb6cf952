import { expect, test, vi } from "vitest";
import { Quota } from "../../src/engine/quota.ts";
import { inCluster } from "../cluster.ts";

test("the space that opens first after a restart does not take the share of a slower space", () =>
  inCluster(async (cluster) => {
    const storage = cluster.newStorage();
    const options = { founders: 1, space: ["default", "events"], quotaBytes: 600_000, storage };
    const node = await cluster.dataNode(options);
    await cluster.until(() => node.dataNode.spaces.size === 2 && node.dataNode.settled, 30_000);
    const slow = node.dataNode.spaces.get("events")?.group.id;
    await node.close();
    vi.spyOn(storage, "has").mockImplementation(async (group) => {
      if (group === slow) await cluster.sleep(10_000);
      return true;
    });
    using commits = vi.spyOn(Quota.prototype, "setCapacities");
    const restarting = cluster.restart(node);
    await cluster.sleep(9_000);
    expect(commits.mock.lastCall?.[0]).toMatchObject([{ bytes: 300_000 }]);
    await restarting;
  }));
