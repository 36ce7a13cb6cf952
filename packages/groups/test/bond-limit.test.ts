import { expect, it, onTestFinished } from "vitest";
import { bondLimits } from "../src/config.ts";
import { peerOf } from "../src/internal.ts";
import { at, type CounterGroup, inCluster, peersOf } from "./cluster.ts";

it("a member that had no room for a bond makes it once there is room", { tags: "slow" }, () => {
  const { bondsMax } = bondLimits;
  Object.assign(bondLimits, { bondsMax: 1 });
  onTestFinished(() => void Object.assign(bondLimits, { bondsMax }));
  return inCluster(async (cluster) => {
    // The node with the lowest id dials the two others, which accept only that node. No group begins.
    const nodes = (await cluster.nodes(3)).sort((a, b) => (a.peer < b.peer ? -1 : 1));
    const dialler = at(nodes, 0);
    const others = await Promise.all(
      nodes
        .slice(1)
        .map((node) =>
          cluster.join(node, { founders: 3, allow: ({ peer }) => peer === dialler.peer }),
        ),
    );
    await cluster.sleep(5_000);
    const full = await cluster.join(dialler, { founders: 3 });
    await cluster.sleep(5_000);
    expect(full.status.value.bonds).toHaveLength(1);
    expect(dialler.status.value.problems.map(({ name }) => name)).toContain("limit.reached");
    const isBonded = ({ me }: CounterGroup): boolean =>
      full.status.value.bonds.some((peer) => peer === peerOf(me));
    const refused = others.filter((other) => !isBonded(other));
    await others.find(isBonded)?.close();
    await cluster.within(30_000, full.when.bonded({ peers: peersOf(refused) }));
  });
});

it("a member reports that it has no room for another observer, until one leaves", () => {
  const { observersMax } = bondLimits;
  Object.assign(bondLimits, { observersMax: 1 });
  onTestFinished(() => void Object.assign(bondLimits, { observersMax }));
  return inCluster(async (cluster) => {
    const node = await cluster.node();
    await cluster.join(node);
    const observer = await cluster.join(await cluster.node(), { participation: "observer" });
    await cluster.within(30_000, observer.when.online());
    expect(node.status.value.problems).toMatchObject([{ name: "limit.reached" }]);
    await observer.close();
    await cluster.until(() => node.status.value.problems.length === 0, 1_000);
  });
});
