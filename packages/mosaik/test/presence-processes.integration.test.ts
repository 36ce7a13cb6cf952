import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createNode, definePresence, pattern } from "../src/index.ts";

const Online = definePresence("online");

/** A server that tracks one user until it is killed. Its folder gives it the same identity in each run. */
const program = `
  import { createNode, definePresence } from "mosaik";
  const [seed, dir, user] = process.argv.slice(1);
  const node = await createNode({ network: "presence", listen: ["127.0.0.1:0"], mdns: false, seeds: [seed], dir, data: false });
  await node.presence.track(definePresence("online"), "room.1", user, null);
`;

test("a server that is killed and restarted leaves no presence entry behind", {
  timeout: 120_000,
}, async () => {
  const dir = await mkdtemp(join(tmpdir(), "mosaik-presence-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const options = { network: "presence", listen: ["127.0.0.1:0"], mdns: false };
  await using watcher = await createNode(options);
  const watch = await watcher.presence.watch(Online, "room.1");
  const events = watch[Symbol.asyncIterator]();
  const nextEvent = async () => (await events.next()).value;

  function start(user: string) {
    const flags = ["--conditions=mosaik-source", "--input-type=module", "--eval", program];
    const child = spawn(process.execPath, [...flags, watcher.invite(), dir, user], {
      cwd: import.meta.dirname,
      stdio: ["ignore", "ignore", "inherit"],
    });
    const exit = once(child, "exit");
    const kill = (): Promise<unknown[]> => {
      child.kill("SIGKILL");
      return exit;
    };
    onTestFinished(async () => void (await kill()));
    return kill;
  }

  const kill = start("ann");
  const joined = await nextEvent();
  expect(joined).toMatchObject({ kind: "join", entry: { key: "ann" } });
  expect(await kill()).toEqual([null, "SIGKILL"]);
  expect(await nextEvent()).toMatchObject({ kind: "leave", entry: { key: "ann" } });
  expect(await watcher.presence.list(Online, pattern`>`)).toEqual([]);

  start("bob");
  const bob = { key: "bob", peer: joined?.entry.peer };
  expect(await nextEvent()).toMatchObject({ kind: "join", entry: bob });
  expect(watch.entries()).toMatchObject([bob]);
  expect(await watcher.presence.list(Online, pattern`>`)).toMatchObject([bob]);
});
