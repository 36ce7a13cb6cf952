import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { clockArgument } from "./clock.ts";
import { type Network, networkName, secret } from "./network.ts";

const bin = join(import.meta.dirname, "..", "..", "..", "packages", "cli", "src", "bin.ts");
/** Only stops a command that hangs. */
const commandMsMax = 60_000;

/** The arguments that give a command the secret of the network. */
export const secretArguments: readonly string[] = ["--secret-env", "FROZEN_SECRET"];

/**
 * Runs the CLI of the checkout that this file is in, and returns its output. It sees none of the user's settings.
 *
 * @param configHome - the folder with its contexts. Default: a folder that does not exist.
 */
export async function mosaik(
  args: readonly string[],
  configHome: string = join(import.meta.dirname, "no-config"),
): Promise<string> {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !name.startsWith("MOSAIK_") || name === "MOSAIK_BUNDLED",
  );
  const env = {
    ...Object.fromEntries(inherited),
    XDG_CONFIG_HOME: configHome,
    MOSAIK_MDNS: "off",
    FROZEN_SECRET: secret,
  };
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--conditions=mosaik-source", clockArgument(), bin, ...args],
    { env, timeout: commandMsMax },
  );
  return stdout.trim();
}

/** Runs a command that joins a network. */
export function mosaikIn({ dataNodes }: Network, args: readonly string[]): Promise<string> {
  const seed = dataNodes[0].invite();
  return mosaik([...args, "--network", networkName, "--seed", seed, ...secretArguments]);
}
