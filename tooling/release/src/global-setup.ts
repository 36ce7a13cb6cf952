// Builds and packs the packages once for all release tests, and lets npm and pnpm install them by name.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { TestProject } from "vitest/node";
import { type Env, pathWithPnpm, pnpm, run } from "./run.ts";
import { packAll, type Tarball } from "./tarball.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** All published packages. */
    tarballs: readonly Tarball[];
    /** The environment in which the commands `npm` and `pnpm` install those tarballs by name. */
    installEnv: Env;
  }
}

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  await pnpm(["run", "build", "--filter=./packages/*"]);
  const folder = await mkdtemp(join(tmpdir(), "mosaik-packed-"));
  const tarballs = await packAll(folder);
  const { url, server } = await serve(tarballs);
  project.provide("tarballs", tarballs);
  project.provide("installEnv", {
    PATH: await pathWithPnpm(),
    npm_config_registry: url,
    npm_config_audit: "false",
    npm_config_update_notifier: "false",
    pnpm_config_registry: url,
    // The packages of an earlier run had the same versions, and must not be remembered.
    npm_config_cache: join(folder, "npm"),
    pnpm_config_cache_dir: join(folder, "pnpm"),
  });
  return async () => {
    server.close();
    await rm(folder, { recursive: true, force: true });
  };
}

/** Starts a read-only registry of the tarballs. For other packages, it redirects to the one that npm is configured to use. */
async function serve(tarballs: readonly Tarball[]) {
  const upstream = (await run("npm", ["config", "get", "registry"])).trim().replace(/\/$/, "");
  const bodies = new Map<string, string | Buffer>();
  const server = createServer(({ url: path = "" }, response) => {
    const body = bodies.get(decodeURIComponent(path).slice(1));
    if (body === undefined) response.writeHead(307, { location: upstream + path });
    response.end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  for (const { name, file, manifest: text } of tarballs) {
    const bytes = await readFile(file);
    const integrity = `sha512-${createHash("sha512").update(bytes).digest("base64")}`;
    const manifest = { ...JSON.parse(text), dist: { tarball: url + basename(file), integrity } };
    const latest: string = manifest.version;
    const versions = { [latest]: manifest };
    const time = { [latest]: new Date(0) }; // pnpm holds back new versions
    bodies.set(name, JSON.stringify({ name, "dist-tags": { latest }, versions, time }));
    bodies.set(basename(file), bytes);
  }
  return { url, server };
}
