// Installs the packed packages into the projects of `projects/` and runs one scenario in each.
// None of the projects has any configuration for mosaik, except what docs/start.md names.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { copyFile, cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "@mosaik/testing/internal/processes";
import { createNode } from "mosaik";
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from "vitest";
import { checkMails } from "../../examples/check-mails.ts";
import { checkRoutes, checkShutdown, startProgram } from "../../examples/users-api.ts";
import { installRuntime } from "../scripts/processes/runtimes.ts";
import { run } from "./src/run.ts";
import { root } from "./src/workspace.ts";

/** These only end a step that hangs. */
const timeout = 600_000;
const runMs = 180_000;
const testTimeout = `--testTimeout=${runMs}`;

/** The result of the scenario if everything arrived as it was sent. */
const expected = "1970 bytes true hello 7";

const env = {
  EXPECTED: expected,
  MOSAIK_MDNS: "45356", // a port of its own, so that nodes of other tests are not found
  NEXT_TELEMETRY_DISABLED: "1",
};
const types = ["typescript@6.0.3", "@types/node@24.10.1"];

let folder = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-loading-"));
});

afterAll(() => rm(folder, { recursive: true, force: true }), timeout);

/**
 * Sets up a project with `npm init -y`, and returns its folder. pnpm lays out `node_modules` as npm would, in a
 * fraction of the time. `installed.integration.test.ts` installs with npm itself.
 */
async function install(project: string, packages: readonly string[]): Promise<string> {
  const cwd = await mkdtemp(join(folder, `${project}-`));
  const projects = join(import.meta.dirname, "projects");
  await cp(join(projects, project), cwd, { recursive: true });
  await copyFile(join(projects, "scenario.ts"), join(cwd, "scenario.ts"));
  await run("npm", ["init", "-y"], { cwd });
  const add = ["add", "--config.node-linker=hoisted", "--ignore-scripts", "--prefer-offline"];
  await run("pnpm", [...add, "mosaik", "zod@4.6.7", ...packages], {
    cwd,
    env: inject("installEnv"),
  });
  return cwd;
}

const command = (cwd: string, name: string): string => join(cwd, "node_modules", ".bin", name);

/** Starts a web server, which is told its port in `PORT`, and returns a function that gets the text at a path. */
async function startServer(
  cwd: string,
  args: readonly string[],
  variables: NodeJS.ProcessEnv = {},
) {
  const port = await freePort();
  const server = spawn(process.execPath, args, {
    cwd,
    // Vitest sets NODE_ENV to "test", which Next.js would take for its mode.
    env: { ...process.env, ...env, ...variables, NODE_ENV: undefined, PORT: String(port) },
  });
  const ended = once(server, "exit");
  let output = "";
  for (const stream of [server.stdout, server.stderr])
    stream.on("data", (text) => (output += text));
  onTestFinished(async () => {
    server.kill();
    await ended;
  });
  await expect.poll(() => output, { timeout: runMs }).toMatch(/Ready in|Listening on/);
  return async (path: string): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    expect(response.status, output).toBe(200);
    return response.text();
  };
}

/** Starts a web server, and returns its answer to `GET /check`. */
async function askServer(cwd: string, args: readonly string[]): Promise<string> {
  const get = await startServer(cwd, args);
  return get("/check");
}

// These tests mostly wait for mails, so they run side by side. The smoke tests cover the repository's own Node.js.
describe.concurrent("in each runtime", () => {
  const runtimes = [
    { runtime: "node@22.18.0", flags: [], mdnsPort: 45_361 },
    { runtime: "node@26.10.0", flags: [], mdnsPort: 45_362 },
    { runtime: "bun@1.5.0", flags: [], mdnsPort: 45_363 },
    { runtime: "deno@2.9.6", flags: ["run", "--allow-all"], mdnsPort: 45_364 },
  ] as const;
  let cwd = "";
  beforeAll(async () => {
    cwd = await install("runtimes", []);
    await copyFile(join(root, "examples", "mails.ts"), join(cwd, "mails.mts"));
    for (const { runtime } of runtimes) installRuntime(runtime);
  }, timeout);

  // On each change, the test of folders runs on both versions of Node.js, and the backend template has a queue on the older.
  for (const { runtime, flags, mdnsPort } of runtimes) {
    const tags = runtime.startsWith("node@") ? ["nightly"] : [];
    it(`the mail queue works: ${runtime}`, { tags }, (context) =>
      checkMails(context, [installRuntime(runtime), ...flags, join(cwd, "mails.mts")], mdnsPort),
    );
  }

  it.for(runtimes)(
    "a locked or damaged folder is not taken for a failed disk: $runtime",
    async ({ runtime, flags }, { expect }) => {
      const home = await mkdtemp(join(folder, "home-"));
      const printed = await run(installRuntime(runtime), [...flags, join(cwd, "folders.mts")], {
        cwd: home,
        env: { HOME: home, USERPROFILE: home },
        timeoutMs: runMs,
      });
      expect(printed).toBe("second: started\nin use: STORAGE_LOCKED\ndamaged: started\n");
    },
  );
});

it("runs with tsx in a CommonJS project", { timeout }, async () => {
  const cwd = await install("tsx", ["tsx@4.23.16"]);
  const printed = await run(command(cwd, "tsx"), ["main.ts"], { cwd, env, timeoutMs: runMs });
  expect(printed.trim()).toBe(expected);
});

it("loads only what a client needs, also with an adapter", { timeout }, async () => {
  const cwd = await install("client", ["@mosaik/adapters"]);
  const seed = `127.0.0.1:${await freePort()}`;
  const dataNode = await createNode({ network: "shop", data: "memory", listen: [seed] });
  onTestFinished(() => dataNode.close());
  const printed = await run(process.execPath, ["main.mjs", seed], { cwd, timeoutMs: runMs });
  const loaded: Record<"files" | "builtins" | "locales", string[]> = JSON.parse(printed);
  const files = loaded.files.map((url) => fileURLToPath(url).replaceAll("\\", "/"));

  // A built file is made of the sources that its source map names.
  const sources = files.flatMap((file) => {
    if (!file.includes("mosaik/") || !existsSync(`${file}.map`)) return [file];
    const map: { sources: string[] } = JSON.parse(readFileSync(`${file}.map`, "utf8"));
    return map.sources.map((source) => posix.join(file, "..", source));
  });
  expect(sources.filter((path) => path.endsWith("/store/src/client/client.ts"))).toHaveLength(1);
  const unneeded = [
    /groups\/src\/(raft\/node|member\/group-node)\.ts/,
    /store\/src\/(server\/data-node\/data-node\.ts|engine\/(machine|store)\.ts|engine\/disk\/)/,
    /mosaik\/src\/(node|operations|opentelemetry|testing|zones)\//,
    /transport\/src\/libp2p\/(\w+\/)?(circuits|lan|relay|webrtc|websockets)\.ts/,
    /node_modules\/(@libp2p\/(circuit|noise|tls|websockets)|multicast-dns)/,
    /node_modules\/(@noble\/ciphers|@chainsafe\/as-[^/]+|@opentelemetry|@peculiar|jose|ws)\//,
  ];
  expect(sources.filter((path) => unneeded.some((pattern) => pattern.test(path)))).toEqual([]);
  const unneededOfNode = /^node:(http|https|sqlite|zlib)$/;
  expect(loaded.builtins.filter((name) => unneededOfNode.test(name))).toEqual([]);
  expect(loaded.locales).toEqual([]);
});

describe("bundled by esbuild", () => {
  let cwd = "";
  beforeAll(async () => {
    cwd = await install("esbuild", ["esbuild@0.28.2"]);
  }, timeout);

  // CommonJS packages, such as `ws`, need `require` in an ES module.
  const banner =
    "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";

  it.each([
    ["esm", "main.mjs", [`--banner:js=${banner}`]],
    ["cjs", "main.cjs", []],
  ])("runs in the format %s, without node_modules", { timeout }, async (format, name, flags) => {
    const bundle = join(folder, "bundles", name);
    const args = ["--bundle", "--minify", "--platform=node", `--format=${format}`, ...flags];
    await run(command(cwd, "esbuild"), ["main.ts", ...args, `--outfile=${bundle}`], { cwd });
    const printed = await run(process.execPath, [bundle], { cwd: folder, env, timeoutMs: runMs });
    expect(printed.trim()).toBe(expected);
  });
});

describe("in a route handler of Next.js, with Turbopack", () => testNext("--turbopack"));

// The same tests run on each change with Turbopack, which is the default of Next.js.
describe("in a route handler of Next.js, with webpack", { tags: "nightly" }, () =>
  testNext("--webpack"),
);

function testNext(bundler: "--turbopack" | "--webpack"): void {
  let cwd = "";
  let next = "";
  beforeAll(async () => {
    const react = ["react@19.3.1", "react-dom@19.3.1", "@types/react@19"];
    cwd = await install("next", ["next@16.5.3", ...react, ...types]);
    // `npm init -y` writes "commonjs" here, while create-next-app leaves the field out.
    await run("npm", ["pkg", "delete", "type"], { cwd });
    next = join(cwd, "node_modules", "next", "dist", "bin", "next");
  }, timeout);

  it("keeps a shared node across the reloads of next dev, and runs only the new code", {
    timeout,
  }, async () => {
    const file = join(cwd, "app", "reload", "route.ts");
    const source = await readFile(file, "utf8");
    onTestFinished(() => writeFile(file, source));
    const get = await startServer(cwd, [next, "dev", bundler, "--hostname", "127.0.0.1"]);
    if (bundler === "--turbopack") expect(await get("/check")).toBe(expected);
    const ask = async () => JSON.parse(await get("/reload"));
    const { peer } = await ask();
    for (const edition of [2, 3]) {
      await writeFile(file, source.replace("edition = 1", `edition = ${edition}`));
      await expect.poll(ask, { timeout: runMs }).toMatchObject({ edition });
      const handledBy = Array.from({ length: 6 }, () => edition);
      expect(await ask()).toEqual({
        edition,
        peer,
        handledBy,
        firstVisit: 1,
        probes: [200, 200],
      });
    }
  });

  describe("after next build", () => {
    const production = { NEXT_TELEMETRY_DISABLED: "1", NODE_ENV: "production" };
    beforeAll(async () => {
      await run(next, ["build", bundler], { cwd, env: { ...env, ...production } });
    }, timeout);

    it("runs", { timeout }, async () => {
      const variables = bundler === "--webpack" ? { WS_NO_BUFFER_UTIL: "1" } : {};
      const get = await startServer(cwd, [next, "start", "--hostname", "127.0.0.1"], variables);
      expect(await get("/check")).toBe(expected);
    });

    if (bundler === "--webpack") {
      it("names the setting that a WebSocket listener needs", { timeout }, async () => {
        const answer = await askServer(cwd, [next, "start", "--hostname", "127.0.0.1"]);
        expect(answer).toContain("set the environment variable WS_NO_BUFFER_UTIL=1");
      });
    }

    it("runs the application of the guide, with its worker", { timeout }, async () => {
      const [port, seed] = [await freePort(), `127.0.0.1:${await freePort()}`];
      const url = `http://127.0.0.1:${port}`;
      const dataNode = { MOSAIK_DATA: "memory", MOSAIK_LISTEN: seed, MOSAIK_MDNS: "false" };
      const worker = startProgram(["worker.mts"], dataNode, cwd);
      const client = { ...production, PORT: String(port), MOSAIK_SEED: seed };
      const server = startProgram([next, "start", "--hostname", "127.0.0.1"], client, cwd);
      await checkRoutes(url, server, worker);
      await checkShutdown(url, server);
    });
  });
}

describe("in NestJS", () => {
  let cwd = "";
  beforeAll(async () => {
    const nest = [
      "@nestjs/common@12.7.2",
      "@nestjs/core@12.7.0",
      "@nestjs/platform-express@12.6.3",
    ];
    cwd = await install("nest", [...nest, "reflect-metadata@0.2.2", "rxjs@7.8.2", ...types]);
    await run(command(cwd, "tsc"), [], { cwd }); // which is what `nest build` runs
  }, timeout);

  it("runs in a controller", { timeout }, async () => {
    expect(await askServer(cwd, ["dist/main.js"])).toBe(expected);
  });

  it("runs the application of the guide", { timeout }, async () => {
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    const variables = { PORT: String(port), MOSAIK_DATA: "memory", MOSAIK_MDNS: "false" };
    const server = startProgram(["dist/src/main.js"], variables, cwd);
    await checkRoutes(url, server);
    await checkShutdown(url, server);
  });
});

it("runs in jest, with the flag that jest needs for every ES module", { timeout }, async () => {
  const cwd = await install("jest", ["jest@30.5.2", "ts-jest@29.4.15", ...types]);
  const printed = await run(command(cwd, "jest"), ["--preset=ts-jest", "--json"], {
    cwd,
    env: { ...env, NODE_OPTIONS: "--experimental-vm-modules" },
    timeoutMs: runMs,
  });
  expect(JSON.parse(printed)).toMatchObject({ numPassedTests: 1, success: true });
});

describe("mosaik/testing", () => {
  let cwd = "";
  beforeAll(async () => {
    cwd = await install("testing", ["jest@30.5.2", "vitest@5.1.1"]);
  }, timeout);

  it.each([
    ["CommonJS", "jest.test.cjs", []],
    ["ES modules", "jest.test.mjs", []],
    ["fake timers from the start", "jest.test.cjs", ['--fakeTimers={"enableGlobally":true}']],
  ])("works in jest with %s", { timeout }, async (_, file, flags) => {
    const printed = await run(command(cwd, "jest"), [file, "--json", testTimeout, ...flags], {
      cwd,
      env: { NODE_OPTIONS: "--experimental-vm-modules" },
      timeoutMs: runMs,
    });
    expect(JSON.parse(printed)).toMatchObject({ numPassedTests: 6, success: true });
  });

  async function checkVitest(cwd: string): Promise<void> {
    const args = ["run", "vitest.test.mjs", "--reporter=tap-flat", testTimeout];
    const printed = await run(command(cwd, "vitest"), args, { cwd, timeoutMs: runMs });
    expect(printed.match(/^ok /gm)).toHaveLength(6);
  }

  it("works in vitest 5", { timeout }, () => checkVitest(cwd));

  // On each change, the oldest and the newest version run.
  it.each(["3.2.4", "4.1.0"].slice(0, inject("seedsMax")))(
    "installs and works beside vitest %s",
    { timeout },
    async (version) => {
      // With this flag, pnpm refuses a peer outside its range, as npm does.
      await checkVitest(
        await install("testing", [`vitest@${version}`, "--strict-peer-dependencies"]),
      );
    },
  );

  it("works in node:test", { timeout }, async () => {
    const args = ["--test", "--test-reporter=tap", "node.test.mjs"];
    const printed = await run(process.execPath, args, { cwd, timeoutMs: runMs });
    expect(printed).toContain("# pass 6");
  });
});
