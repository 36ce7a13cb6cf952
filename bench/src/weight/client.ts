// Runs a data node, or a client that prints what it has used. `empty` is the same program without mosaik.
const [role, seed = ""] = process.argv.slice(2);
const network = { network: "bench", secret: "9f3c1a7be04d5268c1f07a93d6e2b845" };

/** What a client has used. The times count from just before it imports mosaik. */
export interface Used {
  readonly megabytes: number;
  readonly importMs: number;
  readonly importCpuMs: number;
  readonly firstAnswerMs: number;
  readonly firstAnswerCpuMs: number;
}

/** It accepts every value. The library of the schemas is the application's choice, and is not measured. */
const schema = {
  "~standard": { version: 1, vendor: "bench", validate: (value: unknown) => ({ value }) },
} as const;

const began = { ms: performance.now(), cpu: process.cpuUsage() };

function elapsed(): { ms: number; cpuMs: number } {
  const { user, system } = process.cpuUsage(began.cpu);
  return { ms: performance.now() - began.ms, cpuMs: (user + system) / 1e3 };
}

function report(imported = elapsed(), answered = elapsed()): void {
  const used: Used = {
    megabytes: process.memoryUsage.rss() / 1e6,
    importMs: imported.ms,
    importCpuMs: imported.cpuMs,
    firstAnswerMs: answered.ms,
    firstAnswerCpuMs: answered.cpuMs,
  };
  console.log(JSON.stringify(used));
}

if (role === "empty") {
  report();
} else if (role === "data-node") {
  const { createNode } = await import("mosaik");
  const listen = ["127.0.0.1:0"];
  const node = await createNode({ ...network, data: "memory", founders: 1, listen });
  await node.dataNode?.when.ready();
  console.log(node.addresses[0]);
} else {
  const { createNode, defineMap, defineQueue } = await import("mosaik");
  const imported = elapsed();
  const node = await createNode({ ...network, seeds: [seed] });
  const map = await node.open(defineMap("map", { schema }));
  await map.set("key", { count: 0 });
  const answered = elapsed();
  const queue = await node.open(defineQueue("queue", { schema }));
  for (let count = 1; count <= 10; count++) {
    await map.set("key", { count });
    await queue.add(await map.get("key"));
  }
  report(imported, answered);
  await node.close();
}
