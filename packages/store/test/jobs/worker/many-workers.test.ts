import { expect, it, vi } from "vitest";
import { budgets } from "../../../src/config.ts";
import { KeyspaceMachine } from "../../../src/engine/machine.ts";
import { hang, numbers, untilWorkers, withQueue } from "../setup.ts";

it("the death of a process counts as one loss, however many workers it had", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const doomed = await node.open(numbers());
    for (let left = 8; left > 0; left--) doomed.work(hang);
    await untilWorkers(queue, cluster, 8);
    const { id } = await queue.add(1);
    cluster.kill(node);
    await untilWorkers(queue, cluster, 0);
    expect(await queue.get(id)).toMatchObject({ state: "waiting", losses: 1 });
  }));

it(
  "the search for a worker for a suspect job stays within the budget of an entry",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      await queue.addMany([{ value: 1 }, { value: 2 }]);
      for (let deaths = 0; deaths < 2; deaths++) {
        const node = await cluster.client();
        (await node.open(numbers())).work(hang, { concurrency: 2 });
        await untilWorkers(queue, cluster, 1);
        cluster.kill(node);
        await untilWorkers(queue, cluster, 0);
      }
      // One suspect runs in this process, so none of its other workers may take the second.
      for (let left = 100; left > 0; left--) queue.work(hang);
      await untilWorkers(queue, cluster, 100);
      using apply = vi.spyOn(KeyspaceMachine.prototype, "apply");
      await queue.add(3);
      expect(await queue.counts()).toMatchObject({ running: 2, waiting: 1 });
      const costs = apply.mock.results.map(({ value }) => value.cost);
      expect(Math.max(...costs)).toBeLessThan(budgets.entry);
    }),
);
