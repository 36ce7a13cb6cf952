import { expect, it } from "vitest";
import { renewGroupKey } from "../src/index.ts";
import { at, inCluster, testKey } from "./cluster.ts";

it(
  "a group changes its key in three rolling restarts, and every command in between succeeds",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(3);
      const [present, next] = [testKey(), renewGroupKey(testKey())];
      let total = 0;
      for (const key of [[present, next], [next, present], next]) {
        for (const [number, node] of nodes.entries()) {
          await at(members, number).close();
          expect(await at(members, (number + 1) % 3).execute("add", 1)).toBe(++total);
          members[number] = await cluster.join(node, { key, founders: 3 });
          await cluster.until(() => members.every(({ status }) => status.value.settled), 60_000);
          expect(await at(members, number).execute("add", 1)).toBe(++total);
        }
      }
      const late = await cluster.join(await cluster.node(), { key: present });
      await cluster.sleep(20_000);
      expect(late.status.value.bonds).toEqual([]);
    }),
);
