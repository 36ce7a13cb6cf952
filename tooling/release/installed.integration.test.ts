// Installs the packed packages by name into empty folders and uses them, as a new user would.
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  copyFile,
  mkdir,
  mkdtemp,
  readFile,
  realpath,
  rename,
  rm,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join, posix } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished, vi } from "vitest";
import { checkMails } from "../../examples/check-mails.ts";
import { checkQuickstart } from "../../examples/check-quickstart.ts";
import { bundle } from "../bundle/src/bundle.ts";
import { bytesOf, installedPackages } from "./src/installed.ts";
import { run } from "./src/run.ts";
import { publishedPackages, root } from "./src/workspace.ts";

// These limits only end a step that hangs.
const installMs = 300_000;
const checkMs = 120_000;

/** By default, the project would switch from the repository's version of pnpm to the latest one. */
const pnpmInit = "pnpm init --init-type=module --no-init-package-manager";

const packages = await publishedPackages();
let folder = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-installed-"));
});

afterAll(() => rm(folder, { recursive: true, force: true }), installMs);

/** Runs a command line in a folder, as a user who knows only the local registry. */
function asUser(line: string, cwd: string): Promise<string> {
  const [command = "", ...args] = line.split(" ");
  return run(command, args, { cwd, env: inject("installEnv") });
}

/** Creates an empty folder, and runs command lines in it. */
async function project(name: string, ...lines: readonly string[]): Promise<string> {
  const home = join(folder, name);
  await mkdir(home);
  for (const line of lines) await asUser(line, home);
  return home;
}

/** The program of "Get started", whose first line names its file and what to install. */
const startPage = await readFile(join(root, "docs/start.md"), "utf8");
const [, program = "", programFile = "", startPackages = ""] =
  /```ts\n(\/\/ (weather\.mts) — npm install (mosaik[^\n]*)\n.*?)```/s.exec(startPage) ?? [];

// The folder of npm is completely empty, which makes it CommonJS. `pnpm init` creates an ES module project.
describe.each([
  { manager: "npm", lines: [`npm install ${startPackages}`], mdnsPort: 45_354 },
  {
    manager: "pnpm",
    lines: [pnpmInit, `pnpm add ${startPackages}`],
    mdnsPort: 45_355,
  },
])("the quickstart's packages, installed by $manager", ({ manager, lines, mdnsPort }) => {
  let home = "";

  beforeAll(async () => {
    home = await project(`quickstart-${manager}`, ...lines);
  }, installMs);

  // On each change, the quickstart runs after npm, and the mail queue after pnpm.
  it("run the quickstart", {
    timeout: checkMs,
    tags: manager === "pnpm" ? ["nightly"] : [],
  }, async (context) => {
    const file = join(home, programFile);
    await writeFile(file, program);
    await checkQuickstart(context, [process.execPath, file], mdnsPort);
  });

  // On each change, `loading.integration.test.ts` also runs it in the layout of npm, on Bun and Deno.
  it("run the mail queue", {
    timeout: checkMs,
    tags: manager === "npm" ? ["nightly"] : [],
  }, async (context) => {
    const file = join(home, "mails.mts");
    await copyFile(join(root, "examples/mails.ts"), file);
    await checkMails(context, [process.execPath, file], mdnsPort);
  });

  it("can be loaded with require()", async () => {
    const code = `
      const get = () => console.log("Node 26 prints a warning where localStorage is read");
      Object.defineProperty(globalThis, "localStorage", { get });
      for (const name of ["mosaik", "mosaik/advanced"]) console.log(typeof require(name));`;
    const printed = await run(process.execPath, ["--eval", code], { cwd: home });
    expect(printed).toBe("object\nobject\n");
  });

  it("bring no library twice when the command is added, according to `mosaik doctor`", {
    timeout: installMs,
  }, async () => {
    await asUser(`${manager} add @mosaik/cli`, home);
    const doctor = ["doctor", "--json", "--timeout", "1s"];
    const printed = await run(join(home, "node_modules/.bin/mosaik"), doctor, { cwd: home });
    expect(JSON.parse(printed).findings).toContainEqual({
      check: "packages",
      level: "ok",
      text: "no library is installed in more than one version",
    });
  });
});

describe("mosaik alone, installed by pnpm, which hides the packages below it", () => {
  let home = "";

  beforeAll(async () => {
    home = await project("alone", pnpmInit, "pnpm add mosaik zod");
  }, installMs);

  it("lets an application export its definitions with `declaration: true`", {
    timeout: checkMs,
  }, async () => {
    await copyFile(
      join(root, "tooling/release/src/exported-definitions.ts"),
      join(home, "api.mts"),
    );
    const compiler = join(root, "node_modules/typescript7/bin/tsc");
    const flags = "--declaration --emitDeclarationOnly --module nodenext --strict --skipLibCheck";
    await run(process.execPath, [compiler, ...flags.split(" "), "--target", "esnext", "api.mts"], {
      cwd: home,
    });
    const declared = await readFile(join(home, "api.d.mts"), "utf8");
    const packagesNamed = [...declared.matchAll(/import\("([^"/]+)/g)].map(([, name]) => name);
    expect([...new Set(packagesNamed)]).toEqual(["mosaik"]);
  });
});

// Without `skipLibCheck`, the compiler also checks every declaration file that a program imports.
describe("the published declarations, without `skipLibCheck`", () => {
  // The two major versions are separate implementations, with their own limits for recursive types.
  const compilers = { typescript6: "6.0.3", typescript7: "7.1.2" };
  let home = "";

  beforeAll(async () => {
    const { devDependencies } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
    const others = [
      ...Object.entries(compilers).map(([name, version]) => `${name}@npm:typescript@${version}`),
      `@types/node@${devDependencies["@types/node"]}`,
      "@opentelemetry/api", // the optional peer dependency of `mosaik/opentelemetry`
    ];
    const add = `pnpm add ${startPackages} ${others.join(" ")}`;
    home = await project("declarations", pnpmInit, add);
    await writeFile(join(home, programFile), program);
    const manifest = await readFile(join(home, "node_modules/mosaik/package.json"), "utf8");
    const imports = Object.keys(JSON.parse(manifest).exports)
      .filter((entry) => entry !== "./package.json")
      .map((entry, at) => `export * as entry${at} from "${posix.join("mosaik", entry)}";\n`);
    await writeFile(join(home, "entries.mts"), imports.join(""));
  }, installMs);

  function typeCheck(compiler: string, ...files: readonly string[]): Promise<string> {
    const flags = "--noEmit --strict --module nodenext --target esnext --types node".split(" ");
    const tsc = join(home, "node_modules", compiler, "bin/tsc");
    return run(process.execPath, [tsc, ...flags, ...files], { cwd: home });
  }

  // On each change, TypeScript 7 checks all declarations here, and TypeScript 6 compiles the NestJS project of
  // `loading.integration.test.ts` and the backend template against them.
  for (const compiler of Object.keys(compilers)) {
    it(`have no error in the quickstart or in any entry point of mosaik, according to ${compiler}`, {
      timeout: installMs,
      tags: compiler === "typescript6" ? ["nightly"] : [],
    }, async () => {
      expect(await typeCheck(compiler, programFile, "entries.mts")).toBe("");
    });
  }

  // This only tests the check above, which runs on each change.
  it("fail that check if a package below mosaik names a type that it does not declare", {
    tags: "nightly",
    timeout: checkMs,
  }, async () => {
    const mosaik = await realpath(join(home, "node_modules/mosaik"));
    const file = join(mosaik, "../@mosaik/store/dist/jobs.d.ts");
    // The file is a hard link into pnpm's store, so it is replaced instead of being changed.
    await rename(file, `${file}.original`);
    onTestFinished(() => rename(`${file}.original`, file));
    const original = await readFile(`${file}.original`, "utf8");
    await writeFile(file, `${original}\ndeclare const planted: Undeclared;\n`);
    await expect(typeCheck("typescript7", programFile)).rejects.toThrow(
      /store.dist.jobs\.d\.ts.*Cannot find name 'Undeclared'/,
    );
  });
});

// pnpm lets a program import only the packages that it has named. The command has no example in TypeScript.
describe.each([...packages.values()].filter(({ name }) => name !== "@mosaik/cli"))(
  "the README of $name",
  ({ name, folder: source }) => {
    it("has examples that run with the packages of its install line", {
      timeout: installMs,
    }, async () => {
      const text = await readFile(join(source, "README.md"), "utf8");
      const named = /^npm install (.+)$/m.exec(text)?.[1]?.split(" ") ?? [];
      expect(named).toContain(name);
      // The adapters have `mosaik` as their peer. Every other package works without it.
      expect(named.includes("mosaik")).toBe(name === "mosaik" || name === "@mosaik/adapters");
      const home = await project(
        `package-${basename(source)}`,
        pnpmInit,
        `pnpm add ${named.join(" ")}`,
      );

      const examples = [...text.matchAll(/^```ts\n(.*?)^```$/gms)];
      expect(examples).not.toEqual([]);
      for (const [, code = ""] of examples) {
        if (code === program) continue; // it needs several terminals, and has its own test above
        await writeFile(join(home, "example.mts"), code);
        const printed = await run(process.execPath, ["example.mts"], {
          cwd: home,
          timeoutMs: checkMs,
        });
        for (const [, promised] of code.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm))
          expect(printed.split("\n")).toContain(promised);
      }
    });
  },
);

it("installing @mosaik/streams puts no Raft and no WebRTC on disk", {
  timeout: installMs,
}, async () => {
  const home = await project("selective", "npm install @mosaik/streams");
  const names = await installedPackages(join(home, "node_modules"));
  expect(names).toContain("@mosaik/streams");
  expect(names.filter((name) => /raft|groups|webrtc|react-native/i.test(name))).toEqual([]);
});

describe("the mosaik command, installed into an empty folder", () => {
  let home = "";
  let command = "";

  beforeAll(async () => {
    home = await project("command", "npm install mosaik @mosaik/cli");
    command = join(home, "node_modules/.bin/mosaik");
  }, installMs);

  it("says on a version of Node that is too old which one it needs", async () => {
    const old = 'Object.defineProperty(process.versions, "node", { value: "20.20.2" })';
    const args = [
      "--import",
      `data:text/javascript,${encodeURIComponent(old)}`,
      command,
      "version",
    ];
    await expect(run(process.execPath, args, { cwd: home })).rejects.toThrow(
      /\nmosaik needs Node 22\.18 or newer; this is 20\.20\n/,
    );
  });

  it("is at most 150 packages and 58 MB, all of mosaik included", async () => {
    const modules = join(home, "node_modules");
    expect((await installedPackages(modules)).length).toBeLessThanOrEqual(150);
    expect(await bytesOf(modules)).toBeLessThan(58e6);
  });

  it("shows npm the libraries that read from the network", async () => {
    expect(await installedPackages(join(home, "node_modules"))).toEqual(
      expect.arrayContaining(["libp2p", "@libp2p/noise", "ws", "multicast-dns"]),
    );
  });

  it("lets a page use a map with less than 350 kB of compressed code", {
    timeout: checkMs,
  }, async () => {
    vi.stubEnv("NODE_ENV", "production"); // Libraries have larger parts for development.
    onTestFinished(() => void vi.unstubAllEnvs());
    const page = join(home, "page.mts");
    await copyFile(join(root, "tooling/bundle/src/data-client.ts"), page);
    const { ofNode, gzipped, modules } = await bundle(page, home);
    expect(ofNode).toEqual([]);
    expect(gzipped).toBeLessThan(350_000);
    expect(modules.filter((path) => path.includes("croner"))).toEqual([]);
  });

  const mosaik = (...args: readonly string[]): Promise<string> =>
    run(command, args, { cwd: home, timeoutMs: checkMs });

  it("says which version it is, and what there is", { timeout: checkMs }, async () => {
    expect(JSON.parse(await mosaik("version", "--json"))).toMatchObject({
      mosaik: packages.get("@mosaik/cli")?.version,
    });
    expect(await mosaik("--help")).toMatch(/^ {2}doctor /m);
  });

  it("also runs through npx, without an install", { timeout: installMs }, async () => {
    const printed = await asUser("npx -y @mosaik/cli version --json", await project("npx"));
    expect(JSON.parse(printed)).toMatchObject({ mosaik: packages.get("@mosaik/cli")?.version });
  });

  it("loads nothing of a node to print its help, so that it starts fast", async () => {
    const lister = join(home, "list-modules.cjs");
    await writeFile(
      lister,
      `const urls = [];
      require("node:module").registerHooks({
        load: (url, context, next) => (urls.push(url), next(url, context)),
      });
      process.on("exit", () => require("node:fs").writeSync(1, "\\n" + JSON.stringify(urls)));`,
    );
    const printed = await run(process.execPath, ["--require", lister, command, "--help"]);
    const urls: string[] = JSON.parse(printed.slice(printed.lastIndexOf("\n")));
    const packagesLoaded = urls.map((url) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1]);
    expect(new Set(packagesLoaded)).toContain("@mosaik/primitives");
    expect(packagesLoaded.filter((name) => /libp2p|transport/.test(name ?? ""))).toEqual([]);
    expect(urls.length).toBeLessThanOrEqual(100);
  });

  it("runs a node, which another one of it finds and looks into", {
    timeout: checkMs,
  }, async () => {
    const network = ["--network", "released"];
    const node = spawn(
      command,
      ["node", ...network, "--listen", "127.0.0.1:0", "--tag", "station"],
      {
        cwd: home,
        stdio: ["ignore", "pipe", "inherit"],
      },
    );
    const ended = once(node, "exit");
    try {
      const [line = ""] = await once(createInterface({ input: node.stdout }), "line");
      const { invite, peer }: { invite: string; peer: string } = JSON.parse(line);
      const listed = JSON.parse(await mosaik("peers", "ls", "--json", "--network", invite));
      const tags = [expect.stringMatching(/^process=mosaik@/), "station"];
      expect(listed).toMatchObject({ v: 1, peers: [{ peer, tags }] });
    } finally {
      node.kill("SIGTERM");
    }
    expect(await ended).toEqual([0, null]);
  });
});
