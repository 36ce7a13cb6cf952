import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it } from "vitest";
import { execArgv } from "../config/workers.ts";
import { bundleArguments, oldestNode } from "../scripts/processes/runtimes.ts";
import type { Example } from "./src/examples.ts";
import { files, generate, isWhole, root } from "./src/generated.ts";
import type { Outcome } from "./src/run-all.ts";

const run = promisify(execFile);
const { folder, modules } = await generate("run");
const nodeArguments = bundleArguments();
const running = modules.filter(({ example }) => example.ends);

/** Only stops a run that hangs. */
const runMsMax = 600_000;

/**
 * The output that an example promises in comments after `console.log`. In the pure examples of the primitives, every
 * such comment is the exact output. Elsewhere a comment may be prose, so only numbers, booleans and the like count.
 */
function promisedBy({ file, code }: Example): string[] {
  const comments = Array.from(
    code.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm),
    ([, text = ""]) => text,
  );
  if (file.startsWith("packages/primitives/src/")) return comments;
  return comments.filter((text) => /^(-?\d+|true|false|null|undefined)$/.test(text));
}

describe("the examples of the documentation, run one after the other in one process of the oldest Node.js", () => {
  const outcomes = new Map<string, Outcome>();
  let exitCode: unknown;

  beforeAll(async () => {
    const paths = running.map(({ path }) => path);
    const child = fork(join(import.meta.dirname, "src/run-all.ts"), paths, {
      execPath: oldestNode(),
      execArgv: [...nodeArguments, ...execArgv],
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      timeout: isWhole ? runMsMax : runMsMax / 4,
      killSignal: "SIGKILL",
    });
    child.on("message", (outcome: Outcome) => outcomes.set(outcome.path, outcome));
    if (child.stderr === null) throw new Error("stderr is not a pipe");
    createInterface(child.stderr).on("line", (line) => {
      // Examples leave out the secret to stay short, and each of their nodes warns about that.
      if (!line.includes("`secret`")) process.stderr.write(`${line}\n`);
    });
    [exitCode] = await once(child, "close");
  }, runMsMax + 10_000);

  for (const { example, title, path } of running) {
    it(title, () => {
      const { result = "did not end, or an earlier example did not", printed = [] } =
        outcomes.get(path) ?? {};
      expect(result).toBe("ran");
      const output = ` ${printed.join(" ").replaceAll(/\s+/g, " ")} `;
      for (const text of promisedBy(example)) expect(output).toContain(` ${text} `);
    });
  }

  it("leave nothing open that keeps the process alive", () => expect(exitCode).toBe(0));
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
      const path = join(folder, `program-${index}.mts`);
      const stop = code.startsWith("// runs until") ? 'process.kill(process.pid, "SIGTERM");' : "";
      // The port of the guide may be in use on this machine.
      writeFileSync(path, code.replace(/\.listen\(\d+/, ".listen(0") + stop);
      const env = { ...process.env, MOSAIK_DATA: "memory", OTEL_METRICS_EXPORTER: "none" };
      await run(oldestNode(), [...nodeArguments, path], {
        env,
        timeout: 60_000,
        killSignal: "SIGKILL",
      });
    });
  }
});
