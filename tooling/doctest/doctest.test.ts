import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it } from "vitest";
import { type Example, examplesOf } from "./src/examples.ts";
import { programOf } from "./src/program.ts";

const run = promisify(execFile);
const root = resolve(import.meta.dirname, "../..");
const generated = join(import.meta.dirname, "generated");

/** `DOCTEST=packages/jobs vitest run tooling/doctest` checks only the files whose paths match that pattern. */
const only = new RegExp(process.env.DOCTEST ?? "");
const isWhole = process.env.DOCTEST === undefined;

const files = [
  "README.md",
  ...globSync("packages/*/README.md", { cwd: root }),
  ...globSync("docs/**/*.md", { cwd: root, exclude: ["docs/reference/generated/**"] }),
  ...globSync("packages/*/src/**/*.ts", { cwd: root }),
].filter((file) => !file.endsWith(".test.ts") && only.test(file));

const examples = files.sort().flatMap((file) => examplesOf(root, join(root, file)));

rmSync(generated, { recursive: true, force: true });
mkdirSync(generated, { recursive: true });
const written = await Promise.all(
  examples.map(async (example, index) => {
    const path = join(generated, `example-${index}.ts`);
    writeFileSync(path, await programOf(example));
    return { example, path };
  }),
);

const running = written.filter(({ example }) => example.ends);
const title = (example: Example): string => `${example.file}:${example.line}`;

describe("the examples of the documentation", () => {
  it("are found", () => {
    expect(examples.length).toBeGreaterThan(isWhole ? 100 : 0);
  });

  it("fit the types", async () => {
    writeFileSync(
      join(generated, "tsconfig.json"),
      JSON.stringify({
        extends: "../../../tsconfig.base.json",
        compilerOptions: { noUnusedLocals: false, noUnusedParameters: false }, // an example may end with a result
        include: ["."],
      }),
    );
    const tsc = join(root, "node_modules/.bin/tsc"); // one checker: each would read the same libraries
    const output = await run(tsc, ["-p", generated, "--checkers", "1"], { cwd: root }).then(
      () => "",
      (error: { stdout: string }) => error.stdout,
    );
    const located = output.replaceAll(/\S*example-(\d+)\.ts/g, (_, index: string) => {
      const example = examples[Number(index)];
      return example === undefined ? index : title(example);
    });
    expect(located).toBe("");
  });

  describe("run in one process, one after the other", () => {
    const outcomes = new Map<string, string>();
    let ended: unknown;

    beforeAll(async () => {
      const paths = running.map(({ path }) => path);
      const child = fork(join(import.meta.dirname, "src/run-all.ts"), paths, {
        execArgv: ["--conditions=mosaik-source"],
        stdio: ["ignore", "ignore", "inherit", "ipc"],
        timeout: 170_000, // only stops one that hangs
      });
      child.on("message", ({ path, outcome }: { path: string; outcome: string }) => {
        outcomes.set(path, outcome);
      });
      [ended] = await once(child, "exit");
    });

    for (const { example, path } of running) {
      it(title(example), () => expect(outcomes.get(path)).toBe("ran"));
    }

    it("and leave nothing open that keeps it from its end", () => expect(ended).toBe(0));
  });
});

describe("the programs of the guides that need a process of their own", () => {
  // A server runs until it is stopped, and a block of JavaScript is a module that sets up its process.
  const ownProcess = /^```(?:js\n|ts\n(?=\/\/ runs until))(.*?)^```$/gms;
  const guides = files
    .filter((file) => file.endsWith(".md"))
    .map((file) => ({ file, text: readFileSync(join(root, file), "utf8") }));
  const programs = guides.flatMap(({ file, text }) =>
    Array.from(text.matchAll(ownProcess), ([, code = ""]) => ({ file, code })),
  );

  it("are found, and no example of a guide is left out", () => {
    if (isWhole) expect(programs.length).toBeGreaterThan(1);
    const leftOut = guides.filter(
      ({ file, text }) => file.startsWith("docs/guides/") && /```ts\n\s*\/\/.*not run/.test(text),
    );
    expect(leftOut.map(({ file }) => file)).toEqual([]);
  });

  for (const [index, { file, code }] of programs.entries()) {
    it(`${file} starts, and ends without an error`, async () => {
      const path = join(generated, `program-${index}.mts`);
      const stop = code.startsWith("// runs until") ? 'process.kill(process.pid, "SIGTERM");' : "";
      // The port of the guide may be in use on this machine.
      writeFileSync(path, code.replace(/\.listen\(\d+/, ".listen(0") + stop);
      const env = { ...process.env, MOSAIK_DATA: "memory", OTEL_METRICS_EXPORTER: "none" };
      await run(process.execPath, ["--conditions=mosaik-source", path], {
        env,
        timeout: 60_000,
        killSignal: "SIGKILL",
      });
    });
  }
});
