import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { generate, isWhole, root } from "./src/generated.ts";

const run = promisify(execFile);
const { folder, modules } = await generate("types");

describe("the examples of the documentation", () => {
  it("are found", () => {
    expect(modules.length).toBeGreaterThan(isWhole ? 100 : 0);
  });

  it("pass the type checker", async () => {
    writeFileSync(
      join(folder, "tsconfig.json"),
      JSON.stringify({
        extends: join(root, "tooling/config/tsconfig.base.json"),
        compilerOptions: { noUnusedLocals: false, noUnusedParameters: false }, // an example may end with a result
        include: ["."],
      }),
    );
    const tsc = join(root, "node_modules/.bin/tsc"); // one checker: each would read the same libraries
    const output = await run(tsc, ["-p", folder, "--checkers", "1"], { cwd: root }).then(
      () => "",
      (error: { stdout: string; message: string }) => error.stdout || error.message,
    );
    const located = output.replaceAll(
      /\S*example-(\d+)\.ts/g,
      (path, index: string) => modules[Number(index)]?.title ?? path,
    );
    expect(located).toBe("");
  });
});
