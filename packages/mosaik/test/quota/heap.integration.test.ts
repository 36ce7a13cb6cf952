import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

test("a map that outgrows a small heap gets a warning and an error, and its process lives", async () => {
  const flags = ["--conditions=mosaik-source", "--max-old-space-size=128"];
  const program = join(import.meta.dirname, "fill-heap.ts");
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, program]);
  expect(JSON.parse(stdout)).toEqual({
    code: "QUOTA_EXCEEDED",
    problems: [expect.stringMatching(/^data\.(nearly-)?full$/)],
  });
}, 60_000);
