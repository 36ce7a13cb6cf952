import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { DisappearedSection } from "@mosaik/discovery/internal";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import { createLogger, createNode, type Node } from "mosaik";
import { describe, expect, it, onTestFinished } from "vitest";
import { home, startProgram, startServer, useRig } from "./rig.ts";

const rig = useRig();
const patience = { timeout: 120_000, interval: 200 };

describe("the page of mosaik inspect", () => {
  it("says what to do if it has no server", async () => {
    const { page, faults } = await rig.open();
    await page.getByRole("alert").getByText("run mosaik inspect, and open the new URL").waitFor();
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("keeps a dismissal while all nodes restart, and reports the crash of the next run", async () => {
    const key = systemRandom.bytes(32);
    writeFileSync(join(home, "join.key"), encodeHex(key));
    const authority = ed25519.identity(key).peer;
    const start = async (name: string, seed?: Node): Promise<Node> => {
      const node = await createNode({
        network: "join",
        tags: [`name=${name}`],
        listen: ["127.0.0.1:0"],
        seeds: seed?.addresses.slice(0, 1) ?? [],
        authorities: [authority],
        mdns: false,
        log: createLogger(() => {}),
      });
      onTestFinished(() => node.close());
      return node;
    };
    const joinAt = ({ addresses }: Node) => ["--network", "join", "--seed", addresses[0] ?? ""];
    const first = await start("web-1");
    const second = await start("web-2", first);
    const server = await startServer([...joinAt(first), "--authority-key", "join.key"]);
    onTestFinished(() => void server.child.kill("SIGKILL"));
    const { page, faults } = await rig.open(server.url);
    onTestFinished(() => page.context().close());
    const verdictSays = (text: RegExp) =>
      expect.poll(() => page.getByTestId("verdict").textContent(), patience).toMatch(text);

    /** Starts a third node in a process of its own, and kills it once everybody knows it. Returns its peer id. */
    const crashBeside = async (nodes: readonly [Node, Node]): Promise<string> => {
      const bin = join(import.meta.dirname, "../../../../packages/cli/src/bin.ts");
      const options = ["--tag", "name=doomed", "--listen", "127.0.0.1:0"];
      const { child } = startProgram(bin, ["node", ...joinAt(nodes[0]), ...options]);
      onTestFinished(() => void child.kill("SIGKILL"));
      const known = ({ discovery }: Node) =>
        [...discovery.catalog.value.peers.values()].find(({ tags }) => tags.has("name=doomed"));
      await expect.poll(() => nodes.every(known), patience).toBe(true);
      await verdictSays(/3 nodes/);
      const peer = known(nodes[0])?.peer ?? "";
      child.kill("SIGKILL");
      await expect.poll(() => nodes.some(known), patience).toBe(false);
      await page.getByRole("button", { name: "Dismiss doomed" }).waitFor();
      return peer;
    };

    const doomed = await crashBeside([first, second]);
    await page.goto(`${server.url}?s=events&q=doomed+disappeared`);
    const lines = page.getByRole("list", { name: "Events, newest first" }).getByRole("listitem");
    await expect.poll(() => lines.count(), patience).toBe(1);

    await page.goto(server.url);
    await page.getByRole("button", { name: "Dismiss doomed" }).click();
    const answered = page.waitForResponse(/node\.act$/);
    await page.getByRole("button", { name: "Yes, dismiss doomed" }).click();
    await answered;
    for (const { diagnostics, peer } of [first, second]) {
      await using own = await diagnostics.inspect(peer);
      await expect
        .poll(() => own.read(DisappearedSection), patience)
        .toMatchObject({ [doomed]: { dismissed: true } });
    }

    const restart = async (name: string, old: Node, seed: Node): Promise<Node> => {
      await old.close();
      const node = await start(name, seed);
      await page.goto(`${server.url}?s=node&sel=${node.peer}`);
      await page.getByText("ms from the clock of this page").waitFor();
      await page.goto(server.url);
      await verdictSays(/2 nodes.*no problems/);
      return node;
    };
    const third = await restart("web-1", first, second);
    const fourth = await restart("web-2", second, third);
    expect(await page.getByRole("button", { name: /^Dismiss/ }).count()).toBe(0);

    await crashBeside([third, fourth]);
    expect(faults).toEqual([]);
  });
});
