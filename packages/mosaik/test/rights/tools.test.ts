import { GroupsSection } from "@mosaik/groups/internal";
import { DataNodeSection, SpaceFull } from "@mosaik/store/internal";
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, it } from "vitest";
import { defineProblem } from "../../src/advanced.ts";
import { groupsOf, inspectPeer, spacesOffered } from "../../src/internal.ts";
import { watchNetwork } from "../../src/operations/index.ts";
import { Scene } from "./scene.ts";

const guest = [{ class: "join" }];
const keeping = { data: "memory", founders: 1 } as const;
const diagnostics = { readKey: "acf34345b4d512bec12999285075b726" };

function inScene(test: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.play(() => test(scene));
}

it(
  "a data node without the grant is an ordinary peer to the tools, also after it has disappeared",
  { tags: "slow" },
  () =>
    inScene(async (scene) => {
      const tool = await scene.start();
      const laptop = await scene.visit(guest, keeping);
      laptop.raw.diagnostics.problems().set(SpaceFull, { space: "default" }, "it is full");
      await scene.world.sleep(5_000);
      using watch = watchNetwork(tool);
      expect(await watch.settle()).toMatchObject({ groups: [], problems: [] });
      const report = watch.reports.find(({ peer }) => peer === laptop.peer);
      expect(report?.groups).toEqual({});
      expect(report).not.toHaveProperty("dataNode");
      expect(report).not.toHaveProperty("placement");
      expect(await watch.whyNotStop(laptop.peer, { timeoutMs: 0 })).toMatch(/^no data node/);

      const client = await inspectPeer(tool, laptop.peer, {});
      const metrics = Object.entries(await client.read(MetricsSection));
      const ofData = metrics.filter(([name]) => /^mosaik_(keyspace|groups?)_/.test(name));
      expect(ofData.flatMap(([, { numbers }]) => Object.keys(numbers))).toEqual([]);
      laptop.raw.diagnostics.emit("last", {});
      for await (const event of client.events()) {
        expect(event).not.toHaveProperty("facts.group");
        if (event.kind === "event" && event.name === "last") break;
      }

      scene.network.partition([tool.peer], [laptop.peer]);
      await scene.world.sleep(30_000);
      expect(watch.assess().missing.map(spacesOffered)).toEqual([[]]);
    }),
);

it("the problems of other peers name their source, and have no control characters", () =>
  inScene(async (scene) => {
    const Forged = defineProblem("forged", {
      severity: "error",
      title: () => "All is lost\u001b[2J",
      remedy: "run\nthis",
    });
    const tool = await scene.start();
    for (const name of ["web-1", "web-2"]) {
      const web = await scene.visit(guest, { tags: [`name=${name}`] });
      web.raw.diagnostics.problems().set(Forged, {}, "really");
      await scene.world.sleep(1_000);
    }
    using watch = watchNetwork(tool);
    expect((await watch.settle()).problems).toMatchObject([
      {
        title: "All is lost\uFFFD[2J, says web-1",
        evidence: "on web-1 and web-2, really",
        remedy: "run\\nthis",
      },
    ]);
  }));

it("a report with the id of a space's group and another machine does not count", () =>
  inScene(async (scene) => {
    const db = await scene.start(keeping);
    await scene.world.sleep(5_000);
    const groups = await (await db.diagnostics.inspect(db.peer)).read(GroupsSection);
    const forged = Object.entries(groups).map(([id, one]) => [
      id,
      { ...one, machine: "counter", term: one.term + 1 },
    ]);
    const [group] = groupsOf([
      { peer: "db", groups },
      { peer: "laptop", groups: Object.fromEntries(forged) },
    ]);
    expect([...(group?.reports.keys() ?? [])]).toEqual(["db"]);
  }));

it("a data node is read only through a forwarder that may keep data, and never acted on", () =>
  inScene(async (scene) => {
    const db = await scene.start({ ...keeping, diagnostics });
    const keeper = await scene.start({ diagnostics });
    const web = await scene.start({ diagnostics }, guest);
    const tool = await scene.start({ diagnostics });
    await scene.world.sleep(5_000);
    const entry = tool.discovery.info(db.peer);
    const client = await inspectPeer(tool, db.peer, { via: keeper.peer }, entry);
    expect(await client.read(DataNodeSection)).toMatchObject([{ space: "default" }]);
    expect(client.mayAct).toBe(false);
    await expect(inspectPeer(tool, db.peer, { via: web.peer }, entry)).rejects.toThrow(
      'through a node without the grant "keep:data"',
    );
  }));
