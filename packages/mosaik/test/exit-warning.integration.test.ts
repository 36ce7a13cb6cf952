import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

test.each([
  ["", true],
  ["await node.close();", false],
])("a script that publishes and exits is warned unless it closes: %j", async (end, isWarned) => {
  const program = `
    import { createNode, defineTopic } from "mosaik";
    const node = await createNode({ network: "exit", listen: ["127.0.0.1:0"], mdns: false, seeds: ["127.0.0.1:1"] });
    await node.topics.publish(defineTopic("news"), "a", 1);
    ${end}
    process.exit();
  `;
  const flags = ["--conditions=mosaik-source", "--input-type=module", "--eval", program];
  const { stderr } = await promisify(execFile)(process.execPath, flags, {
    cwd: import.meta.dirname,
  });
  expect(stderr.includes("await node.close() first")).toBe(isWarned);
});
