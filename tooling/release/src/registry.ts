import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "@mosaik/testing/internal/processes";
import { type Env, pnpmPackage, run } from "./run.ts";
import { root } from "./workspace.ts";

/** Verdaccio brings hundreds of packages, so it is installed when it is needed and not with the repository. */
const verdaccioPackage = "verdaccio@6.10.4";
const tools = join(root, "node_modules", ".cache", "registry");

/** Nothing listens on this port, so a request through this proxy fails. */
const deadProxy = "http://127.0.0.1:1";

/** An npm registry on loopback. */
export interface Registry {
  readonly url: string;
  /** The environment in which npm and pnpm use this registry and cannot use another. */
  readonly env: Env;
  close(): Promise<void>;
}

/**
 * Starts Verdaccio with its files in `folder`. It serves our packages only from its own storage, and fetches
 * third-party packages from the registry that npm is configured to use.
 */
export async function startRegistry(folder: string): Promise<Registry> {
  const home = join(folder, "home");
  await mkdir(home, { recursive: true });
  await mkdir(tools, { recursive: true });
  const flags = ["--prefix", tools, "--no-audit", "--no-fund", "--prefer-offline"];
  await run("npm", ["install", ...flags, verdaccioPackage, pnpmPackage], { cwd: tools });

  const address = `127.0.0.1:${await freePort()}`;
  const url = `http://${address}/`;
  const upstream = (await run("npm", ["config", "get", "registry"])).trim();
  const ours = { access: "$all", publish: "$all" };
  const config = {
    storage: join(folder, "storage"),
    uplinks: { upstream: { url: upstream, timeout: "120s" } },
    packages: { mosaik: ours, "@mosaik/*": ours, "**": { access: "$all", proxy: "upstream" } },
    max_body_size: "100mb",
    web: { enable: false },
    log: { type: "stdout", format: "pretty", level: "error" },
  };
  const configFile = join(folder, "verdaccio.yaml");
  await writeFile(configFile, JSON.stringify(config));
  // Package managers refuse to publish without a token. This registry accepts any.
  await writeFile(join(home, ".npmrc"), `registry=${url}\n//${address}/:_authToken=rehearsal\n`);

  const program = join(tools, "node_modules/verdaccio/bin/verdaccio");
  const server = spawn(process.execPath, [program, "--config", configFile, "--listen", address], {
    stdio: ["ignore", "inherit", "inherit"],
  });
  const exited = once(server, "exit");
  while (!(await fetch(`${url}-/ping`).catch(() => undefined))?.ok) {
    if (server.exitCode !== null || server.signalCode !== null)
      throw new Error("Verdaccio did not start");
    await sleep(100);
  }
  return {
    url,
    env: isolatedEnv(home),
    async close() {
      server.kill();
      await exited;
    },
  };
}

/**
 * An environment without the settings and credentials of whoever runs the rehearsal: its home folder is new, and
 * only the variables that programs need to start are kept. Requests to other hosts go to a proxy that does not exist.
 */
function isolatedEnv(home: string): Env {
  const kept = /^(te?mp(dir)?|lang|systemroot|comspec|pathext)$/i;
  const removed = Object.keys(process.env).filter((name) => !kept.test(name));
  const bins = [tools, root].map((folder) => join(folder, "node_modules", ".bin"));
  return {
    ...Object.fromEntries(removed.map((name) => [name, undefined])),
    PATH: [...bins, process.env["PATH"]].join(delimiter),
    HOME: home,
    USERPROFILE: home,
    NO_COLOR: "1",
    HTTP_PROXY: deadProxy,
    HTTPS_PROXY: deadProxy,
    NO_PROXY: "127.0.0.1",
    npm_config_fetch_retries: "0",
    pnpm_config_fetch_retries: "0",
    pnpm_config_minimum_release_age: "0", // pnpm holds back new versions
    npm_config_audit: "false",
    npm_config_fund: "false",
    npm_config_update_notifier: "false",
  };
}
