import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Child } from "../processes/child.ts";
import type { Site } from "../speed/systems.ts";
import type { Calls, Place } from "./calls.ts";

/** How long a call or a command with much data may take, in milliseconds. */
export const timeoutMs = 600_000;

interface Network {
  add(
    role: "client" | "data-node" | "member",
    place?: Pick<Place, "dir" | "data" | "isSilent">,
  ): Promise<Child<Calls>>;
  /** Runs `mosaik`, and returns the seconds from its start to its end. */
  timeCommand(...words: string[]): Promise<number>;
}

/** A network with a secret, which the command line of the site's checkout can join. */
export function createNetwork(site: Site<Calls>): Network {
  const network = `cliffs-${randomUUID()}`;
  const secret = randomBytes(32).toString("hex");
  const seeds: string[] = [];
  return {
    async add(role, place = {}) {
      const child = site.start(role);
      seeds.push(await child.call("join", { network, secret, seeds, ...place }));
      return child;
    },
    async timeCommand(...words) {
      const bin = join(site.checkout, "packages/cli/dist/bin.js");
      const flags = ["--network", network, "--seed", seeds[0] ?? "", "--secret-env", "SECRET"];
      const options = { env: { ...process.env, SECRET: secret }, timeout: timeoutMs };
      const beganMs = performance.now();
      await promisify(execFile)(process.execPath, [bin, ...words, ...flags], options);
      return (performance.now() - beganMs) / 1e3;
    },
  };
}
