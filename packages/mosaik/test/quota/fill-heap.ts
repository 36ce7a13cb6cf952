// Fills a data node in memory with small entries, which need the most heap for their size, until a write is refused.
import { z } from "zod";
import { createNode, defineMap, isMosaikError, silentLogger } from "../../src/index.ts";

const options = { network: "heap", listen: ["127.0.0.1:0"], mdns: false, log: silentLogger };
await using node = await createNode({ ...options, data: "memory" });
const visits = await node.open(defineMap("visits", { schema: z.number() }));
try {
  for (let next = 0; ; next += 1_000)
    await visits.setMany(Array.from({ length: 1_000 }, (_, at) => [`visit ${next + at}`, at]));
} catch (error) {
  const problems = node.status.value.problems.map(({ name }) => name);
  await visits.clear();
  await visits.set("again", 1);
  process.stdout.write(JSON.stringify({ code: isMosaikError(error) && error.code, problems }));
}
