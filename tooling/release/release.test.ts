import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bytesOf, installedPackages } from "./src/installed.ts";
import { pnpm, run } from "./src/run.ts";
import { fullNameOf, type Sbom, writeSboms } from "./src/sbom.ts";
import { packAll, type Tarball } from "./src/tarball.ts";
import { shapeProblems, typeProblems } from "./src/tarball-problems.ts";
import { publishedPackages, root, withNeeds } from "./src/workspace.ts";

const buildMs = 600_000;
const checkMs = 120_000;
const installMs = 300_000;

const quiet = ["--no-audit", "--no-fund", "--prefer-offline"];

const packages = await publishedPackages();
const tarballs = new Map<string, Tarball>();
let folder = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-release-"));
  await pnpm(["run", "build", "--filter=./packages/*"]);
  for (const packed of await packAll(folder)) tarballs.set(packed.name, packed);
}, buildMs);

afterAll(() => rm(folder, { recursive: true, force: true }));

function tarball(name: string): Tarball {
  const found = tarballs.get(name);
  if (found === undefined) throw new Error(`${name} was not packed`);
  return found;
}

describe.each([...packages.keys()])("%s as it is published", (name) => {
  it("is well formed (publint)", { timeout: checkMs }, async () => {
    expect(await shapeProblems(tarball(name).file)).toEqual([]);
  });

  it("has types that resolve (are the types wrong)", { timeout: checkMs }, async () => {
    expect(await typeProblems(tarball(name).file)).toEqual([]);
  });

  it("names no file of its sources and no package by its place in the repository", () => {
    expect(tarball(name).manifest).not.toMatch(/mosaik-source|"workspace:|"\.\/src/);
  });

  it("holds what was built, its licence and its README, and no test", () => {
    const { paths } = tarball(name);
    // The adapters have no root entry. publint checks that each of their entries has its files.
    const entry = name === "@mosaik/adapters" ? "dist/keyv" : "dist/index";
    const built = name === "@mosaik/cli" ? ["dist/bin.js"] : [`${entry}.js`, `${entry}.d.ts`];
    expect(paths).toEqual(expect.arrayContaining(["LICENSE", "README.md", ...built]));
    const others = paths.filter(
      (path) => !/^(dist\/|LICENSE$|README\.md$|package\.json$)/.test(path),
    );
    expect(others.filter((path) => path !== "CHANGELOG.md")).toEqual([]);
    expect(paths.filter((path) => path.includes(".test."))).toEqual([]);
  });
});

describe("the SBOMs of a release", () => {
  beforeAll(() => writeSboms(join(folder, "sbom")), checkMs);

  /** The names of the packages in the SBOM of one of ours. */
  async function listedFor(name: string): Promise<string[]> {
    const { version } = JSON.parse(tarball(name).manifest);
    const file = `${name.replace("@", "").replace("/", "-")}-${version}.cdx.json`;
    const sbom: Sbom = JSON.parse(await readFile(join(folder, "sbom", file), "utf8"));
    const urls = sbom.components.map(({ purl }) => purl);
    expect(new Set(urls).size).toBe(urls.length);
    return sbom.components.map(fullNameOf);
  }

  it("list what is bundled into a package and into those that it needs, and nothing else", async () => {
    const bundled = ["cborg", "msgpackr", "libp2p", "@libp2p/tls", "ws", "dns-packet"];
    expect(await listedFor("mosaik")).toEqual(expect.arrayContaining([...bundled, "croner"]));
    expect(await listedFor("mosaik")).not.toContain("preact");
    expect(await listedFor("@mosaik/cli")).toEqual(expect.arrayContaining([...bundled, "preact"]));
    expect(await listedFor("@mosaik/primitives")).not.toContain("libp2p");
  });

  it.each([...packages.values()])(
    "list every package that the source maps of $name name",
    async (published) => {
      const maps = globSync(join(published.folder, "dist/**/*.js.map"));
      const texts = await Promise.all(maps.map((map) => readFile(map, "utf8")));
      const sources: string[] = texts.flatMap((text) => JSON.parse(text).sources);
      const names = sources.flatMap(
        (source) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(source)?.[1] ?? [],
      );
      expect(await listedFor(published.name)).toEqual(expect.arrayContaining([...new Set(names)]));
    },
  );

  it("are partly published inside the packages, for scanners of installed files", () => {
    expect(tarball("@mosaik/primitives").paths).toContain("dist/bundled.cdx.json");
    expect(tarball("@mosaik/transport").paths).toContain("dist/libraries/bundled.cdx.json");
    expect(tarball("@mosaik/cli").paths).toContain("dist/inspector/bundled.cdx.json");
  });
});

describe("the checks", () => {
  it("refuse a package whose entry is missing and whose types lead nowhere", {
    timeout: checkMs,
  }, async () => {
    const broken = join(folder, "broken");
    await mkdir(broken);
    const entry = { types: "./index.d.ts", import: "./index.js" };
    const manifest = { name: "broken", version: "1.0.0", type: "module", exports: { ".": entry } };
    await writeFile(join(broken, "package.json"), JSON.stringify(manifest));
    await writeFile(join(broken, "index.d.ts"), 'export * from "./missing.js";');
    await run("npm", ["pack", "--pack-destination", folder], { cwd: broken });
    const file = join(folder, "broken-1.0.0.tgz");
    expect(await shapeProblems(file)).not.toEqual([]);
    expect(await typeProblems(file)).not.toEqual([]);
  });
});

/** The tarballs of a package and of all of ours that it needs, by name. */
function tarballsOf(name: string): Record<string, string> {
  return Object.fromEntries(
    [...withNeeds(packages, name)].map((need) => [need, `file:${tarball(need).file}`]),
  );
}

describe("a selective install of @mosaik/streams and @mosaik/store", () => {
  let home = "";

  beforeAll(async () => {
    home = join(folder, "selective");
    await mkdir(home);
    const manifest = { type: "module", dependencies: tarballsOf("@mosaik/store") };
    await writeFile(join(home, "package.json"), JSON.stringify(manifest));
    await run("npm", ["install", ...quiet], { cwd: home });
  }, installMs);

  it("puts no Raft and no WebRTC on disk", async () => {
    const names = await installedPackages(join(home, "node_modules"));
    expect(names).toEqual(expect.arrayContaining(["@mosaik/streams", "@mosaik/store"]));
    expect(names.filter((name) => /raft|groups|webrtc|react-native/i.test(name))).toEqual([]);
  });

  it("runs a program of two nodes", { timeout: checkMs }, async () => {
    const program = join(root, "tooling/release/src/two-nodes.ts");
    await copyFile(program, join(home, basename(program)));
    const printed = await run(process.execPath, [basename(program)], {
      cwd: home,
      timeoutMs: checkMs,
    });
    expect(printed.trim()).toBe("received 20 21 22");
  });
});

const managers = {
  npm: { run: (args: readonly string[], cwd: string) => run("npm", [...args, ...quiet], { cwd }) },
  pnpm: {
    run: (args: readonly string[], cwd: string) => pnpm([...args, "--prefer-offline"], { cwd }),
  },
};
type Manager = keyof typeof managers;
const installed = new Map<Manager, Promise<string>>();

/** The folder in which a package manager installed everything: what `npm init -y` makes, CommonJS. */
function installedBy(manager: Manager): Promise<string> {
  const home = installed.get(manager) ?? installEverything(manager);
  installed.set(manager, home);
  return home;
}

async function installEverything(manager: Manager): Promise<string> {
  const home = join(folder, `everything-${manager}`);
  await mkdir(home);
  await run("npm", ["init", "-y"], { cwd: home });
  const ours = { ...tarballsOf("mosaik"), ...tarballsOf("@mosaik/cli") };
  // pnpm would look for what they need of each other in the registry
  await writeFile(join(home, "pnpm-workspace.yaml"), JSON.stringify({ overrides: ours }));
  const wanted = Object.entries(ours).map(([name, file]) => `${name}@${file}`);
  await managers[manager].run([manager === "npm" ? "install" : "add", ...wanted, "zod"], home);
  return home;
}

/** Runs the README's quickstart as it says, in two processes. Returns what the first one heard last. */
async function quickstart(home: string, mdnsPort: string): Promise<string> {
  const readme = await readFile(join(root, "README.md"), "utf8");
  const [, program = "", name = ""] = /```ts\n(\/\/ (\S+) .*?)```/s.exec(readme) ?? [];
  await writeFile(join(home, name), program);
  const env = { ...process.env, MOSAIK_MDNS: mdnsPort };
  const start = () =>
    spawn(process.execPath, [name], { cwd: home, env, stdio: ["ignore", "pipe", "inherit"] });
  const [first, second] = [start(), start()];
  second.stdout.resume();
  try {
    for await (const line of createInterface({ input: first.stdout })) {
      if (line.endsWith("says 5")) return line;
    }
    throw new Error("the first process has ended");
  } finally {
    first.kill();
    second.kill();
  }
}

// Where Node looks for packages does not depend on the kind of the folder, so each manager has one of them.
describe.each([
  ["npm", "commonjs", "45354"],
  ["pnpm", "module", "45355"],
] as const)("everything, installed by %s", (manager, type, mdnsPort) => {
  let home = "";

  beforeAll(async () => {
    home = await installedBy(manager);
  }, installMs);

  it(`runs the README's quickstart in a folder of the type ${type}`, {
    timeout: checkMs,
  }, async () => {
    const program = join(home, type);
    await mkdir(program);
    await writeFile(join(program, "package.json"), JSON.stringify({ type }));
    expect(await quickstart(program, mdnsPort)).toMatch(/ says 5$/);
  });

  it("can be loaded with require()", async () => {
    const code = `
      const get = () => console.log("Node 26 prints a warning where localStorage is read");
      Object.defineProperty(globalThis, "localStorage", { get });
      for (const name of ["mosaik", "mosaik/advanced"]) console.log(typeof require(name));`;
    const printed = await run(process.execPath, ["--eval", code], { cwd: home });
    expect(printed).toBe("object\nobject\n");
  });

  it("has one version of what must not be there twice, by the word of mosaik doctor", {
    timeout: checkMs,
  }, async () => {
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
    home = join(folder, "alone");
    await mkdir(home);
    const overrides = tarballsOf("mosaik");
    await writeFile(join(home, "package.json"), JSON.stringify({ type: "module" }));
    await writeFile(join(home, "pnpm-workspace.yaml"), JSON.stringify({ overrides }));
    await managers.pnpm.run(["add", `mosaik@${overrides["mosaik"]}`, "zod"], home);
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

describe("the mosaik command, installed into an empty folder", () => {
  let home = "";
  let command = "";

  beforeAll(async () => {
    home = await installedBy("npm");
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

  it("is at most 50 packages and 27 MB, all of mosaik included", async () => {
    const modules = join(home, "node_modules");
    expect((await installedPackages(modules)).length).toBeLessThanOrEqual(50);
    const bytes = (await bytesOf(modules)) - (await bytesOf(join(modules, "zod"))); // of the quickstart
    expect(bytes).toBeLessThan(27e6);
  });

  const mosaik = (...args: readonly string[]): Promise<string> =>
    run(command, args, { cwd: home, timeoutMs: checkMs });

  it("says which version it is, and what there is", { timeout: checkMs }, async () => {
    const manifest: { version: string } = JSON.parse(tarball("@mosaik/cli").manifest);
    expect(JSON.parse(await mosaik("version", "--json"))).toMatchObject({
      mosaik: manifest.version,
    });
    expect(await mosaik("--help")).toMatch(/^ {2}doctor /m);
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
      expect(listed).toMatchObject({ v: 1, peers: [{ peer, tags: ["station"] }] });
    } finally {
      node.kill("SIGTERM");
    }
    expect(await ended).toEqual([0, null]);
  });
});
