/** @module-tag slow */

import { spawnSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { tools } from "../scripts/tools.ts";
import { files, generate, isWhole, root } from "./src/generated.ts";

const { folder, modules } = await generate("types");

describe("the examples of the documentation", () => {
  it("are found", () => {
    expect(modules.length).toBeGreaterThan(isWhole ? 100 : 0);
  });

  // The integration tests run examples on Node.js 22. This also covers those that they do not run, and fails sooner.
  it("declare nothing with `using`, which is a syntax error in Node.js 22", () => {
    const pages = files.filter((file) => file.endsWith(".md"));
    const programs = globSync("tooling/templates/*/{src,scripts}/*.ts", { cwd: root });
    const texts = [
      ...[...pages, ...programs].map((file) => ({
        file,
        code: readFileSync(join(root, file), "utf8"),
      })),
      ...modules.map(({ example }) => example),
    ];
    const offenders = texts.filter(({ code }) => /\busing \w+ =/.test(code));
    expect(offenders.map(({ file }) => file)).toEqual([]);
  });

  it("compose only nodes that the tools can inspect", () => {
    const offenders = modules.filter(
      ({ example: { code } }) =>
        /^[^/\n]*composeNode\(\{/m.test(code) && !/\bdiagnostics\(/.test(code),
    );
    expect(offenders.map(({ title }) => title)).toEqual([]);
  });

  it("pass the type checker", () => {
    writeFileSync(
      join(folder, "tsconfig.json"),
      JSON.stringify({
        extends: join(root, "tsconfig.base.json"),
        compilerOptions: { noUnusedLocals: false, noUnusedParameters: false }, // an example may end with a result
        include: ["."],
      }),
    );
    const args = [tools.tsc, "-p", folder, "--checkers", "1"]; // each checker would read the same libraries
    const { stdout, stderr, status } = spawnSync(process.execPath, args, {
      cwd: root,
      encoding: "utf8",
    });
    const located = stdout.replaceAll(
      /\S*example-(\d+)\.ts/g,
      (path, index: string) => modules[Number(index)]?.title ?? path,
    );
    expect({ located, stderr, status }).toEqual({ located: "", stderr: "", status: 0 });
  });
});
