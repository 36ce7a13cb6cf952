// `pnpm tutorials [NAME…]`: does what each tutorial says, word by word, in an empty folder with the packed packages.
// Installs what the page installs, saves its programs, runs its commands, and the command that a program prints in a
// second terminal. Then it must print what the page promises. Each must be done within five minutes.
import { spawn } from "node:child_process";
import { glob, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, delimiter, join } from "node:path";
import { followProcess } from "../../../examples/start-example.ts";
import { pnpm, run } from "../src/run.ts";
import { packAll } from "../src/tarball.ts";
import { root } from "../src/workspace.ts";
import { type Command, instructionsOf } from "./page.ts";

const withinMs = 300_000;

type Terminal = ReturnType<typeof followProcess>;

/** The line that a reader types after the commands, and the output that follows: in the first terminal, or in any. */
interface Promised {
  readonly readyAt?: RegExp;
  readonly types?: string;
  readonly first?: RegExp;
  readonly last?: RegExp;
}

const promised: Readonly<Record<string, Promised>> = {
  start: { last: /sent to user3@/ },
  chat: { readyAt: /you are in the room/, types: "hello", first: /: hello\n/ },
  documents: { readyAt: /others join/, types: "milk", first: /the last one: milk\n/ },
  home: { readyAt: /to buy: /, types: "milk", first: /to buy: milk\n/ },
  "http-api": { last: /the report for May\n/ },
  "job-queue": { first: /the report for March/ },
  leaderboard: { first: /^ann 120$/m },
  "live-configuration": { first: /the log level is debug\n/ },
  "nightly-job": { last: /token \d+\n/ },
  "order-book": { last: /1 orders wait\n/ },
  "order-workflow": {
    readyAt: /kill -9/,
    types: "order lamp\nreject lamp",
    first: /lamp: refunded/,
  },
  "page-calls": { first: /open http/ },
  presence: { first: /NAME is available\n/ },
  "rate-limiter": { last: /request 3 of ann: refused\n/ },
  telemetry: { last: /Z \*+ [\d.]+\n/ },
};

/** Does what a page says. Throws where a command fails, or a promise is not kept. */
async function follow(name: string, folder: string, packages: readonly string[]): Promise<void> {
  const page = name === "start" ? "docs/start.md" : `docs/learn/${name}.md`;
  const text = await readFile(join(root, page), "utf8");
  const { files, commands } = instructionsOf(text.slice(text.indexOf("Save ")));
  await mkdir(folder);
  await run("npm", ["init", "-y"], { cwd: folder });
  for (const [file, program] of files) await writeFile(join(folder, file), program);
  const terminals: Terminal[] = [];
  const start = (command: string): void => {
    const PATH = [join(root, "node_modules/.bin"), process.env["PATH"]].join(delimiter);
    const child = spawn("sh", ["-c", `exec ${command}`], {
      cwd: folder,
      env: { ...process.env, PATH },
    });
    terminals.push(followProcess(child));
  };
  try {
    const curls: Command[] = [];
    for (const command of commands) {
      const [, others] = /^npm install mosaik ?(.*)$/.exec(command.text) ?? [];
      if (others !== undefined) {
        const wanted = [...packages, ...others.split(" ").filter((one) => one !== "")];
        const quiet = ["--no-audit", "--no-fund", "--prefer-offline"];
        await run("npm", ["install", ...quiet, ...wanted], { cwd: folder });
      } else if (command.text.startsWith("curl ")) curls.push(command);
      else start(command.text);
    }
    const [first] = terminals;
    if (first === undefined) throw new Error("the page has no program to run");
    const isAlone = terminals.length === 1 && name !== "page-calls" && name !== "order-workflow";
    if (isAlone) {
      const [, printed = ""] = await first.said(/: (node \S+\.mts .+)\n/);
      start(printed);
      if (name === "nightly-job") start(printed); // "in two other terminals"
    }
    for (const { text: curl, prints } of curls) await until(curl, prints);
    const { readyAt, types, first: ofFirst, last: ofLast } = promised[name] ?? {};
    const last = terminals.at(-1) ?? first;
    if (readyAt !== undefined) await last.said(readyAt);
    if (types !== undefined) last.type(types);
    if (ofFirst !== undefined) await first.said(ofFirst);
    if (ofLast !== undefined) {
      await Promise.any(terminals.map((terminal) => terminal.said(ofLast)));
    }
  } finally {
    for (const terminal of terminals) terminal.kill();
  }
}

/** Runs a command again until it prints what the page says. */
async function until(command: string, prints: string): Promise<void> {
  for (let printed = ""; printed !== prints; ) {
    printed = await run("sh", ["-c", command.replace("curl ", "curl --silent --show-error ")]);
    if (!printed.startsWith("{")) throw new Error(`${command} printed ${printed}`);
  }
}

const home = await mkdtemp(join(tmpdir(), "mosaik-tutorials-"));
const names = process.argv.slice(2);
if (names.length === 0) {
  names.push("start");
  for await (const file of glob("docs/learn/*.md", { cwd: root }))
    if (!file.endsWith("README.md")) names.push(basename(file, ".md"));
}
try {
  await pnpm(["run", "build", "--filter=./packages/*"]);
  const packages = (await packAll(home)).map(({ file }) => file);
  for (const name of names.sort()) {
    const begin = performance.now();
    const seconds = (): string => `${((performance.now() - begin) / 1_000).toFixed(0)} s`;
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(() => late.reject(new Error("not done in five minutes")), withinMs);
    try {
      await Promise.race([follow(name, join(home, name), packages), late.promise]);
      console.log(`pass  ${name} in ${seconds()}`);
    } catch (error) {
      console.log(
        `FAIL  ${name} after ${seconds()}: ${error instanceof Error ? error.message : error}`,
      );
      process.exitCode = 1;
    } finally {
      clearTimeout(timer);
    }
  }
} finally {
  await rm(home, { recursive: true, force: true });
}
