import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import { expect, test } from "vitest";
import { holderOf } from "../../src/engine/lock/lease-operations.ts";
import { inCluster } from "../cluster.ts";

test("a data node that meets damage while it replays its log starts all the same, and is repaired", () =>
  inCluster(async (cluster) => {
    const disk = new MemoryDisk();
    const others = [await cluster.dataNode(), await cluster.dataNode()];
    const node = await cluster.dataNode({ storage: memoryStorage({ disk }) });
    const client = await cluster.client();
    const { lease } = await client.lock("a lock whose lease is renewed");
    const holder = holderOf(lease.id);
    // After a checkpoint, the log has further renewals, which read the block of their holder.
    await cluster.sleep(8_000);
    const { id, me } = node.dataNode.group;
    cluster.kill(node);
    disk.kill();
    const directory = disk.open(id);
    const file = await directory.open("state-1", "buffered");
    const content = Buffer.from(await file.read(0, await file.size()));
    await directory.close();
    for (let at = content.indexOf(holder); at >= 0; at = content.indexOf(holder, at + 1))
      disk.flip(id, "state-1", at);

    const again = await cluster.restart(node);
    await cluster.until(() => [again, ...others].every(({ dataNode }) => dataNode.settled), 30_000);
    expect(again.dataNode.group.me).not.toBe(me);
  }));
