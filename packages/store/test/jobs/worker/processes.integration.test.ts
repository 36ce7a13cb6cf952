import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { expect, it, onTestFinished } from "vitest";
import { dataNode } from "../../../src/server/data-node/service.ts";
import { keyspaceClient } from "../../../src/services.ts";
import { numbers } from "../setup.ts";

const program = fileURLToPath(new URL("./worker-program.ts", import.meta.url));

// The test ends long before the lease would. `crashes.test.ts` checks in virtual time that it takes 3 s at most.
it("with a lease of ten minutes, the job of a process that got SIGKILL runs in another process", async () => {
  const reaper = createProcessReaper("the workers of a queue");
  onTestFinished(() => reaper.close());
  await using node = await composeNode({
    network: "processes",
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: {
      discovery: discovery(),
      groups: groups(),
      dataNode: dataNode({ founders: "this-node", storage: memoryStorage() }),
      ...keyspaceClient(),
    },
  });
  const queue = await node.open(numbers());
  const startWorker = async (): Promise<ChildProcess> => {
    const child = fork(program, node.addresses, { execArgv: ["--conditions=mosaik-source"] });
    reaper.add(child.pid ?? 0);
    await once(child, "message");
    return child;
  };
  const workers = await Promise.all([startWorker(), startWorker()]);
  const started = workers.map(async (child) => ({ child, run: (await once(child, "message"))[0] }));
  await queue.add(1, { id: "one" });
  const first = await Promise.race(started);
  expect(first.run).toEqual({ id: "one", attempt: 1 });
  first.child.kill("SIGKILL");
  const second = await Promise.race(started.filter((_, at) => workers[at] !== first.child));
  expect(second.run).toEqual({ id: "one", attempt: 2 });
});
