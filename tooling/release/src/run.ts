import { execFile } from "node:child_process";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { normalizeSpawnCommand } from "tinyexec";
import { root } from "./workspace.ts";

const tools = join(root, "node_modules", ".bin");
const outputBytesMax = 64 * 2 ** 20;

/** The version of pnpm that the repository is pinned to. */
export const pnpmPackage = "pnpm@12.21.0";

/** Changes to the environment of a command. `undefined` removes a variable. */
export type Env = Readonly<Record<string, string | undefined>>;

/** A command exited with a code other than 0. The message contains all of its output. */
export class CommandError extends Error {
  override readonly name = "CommandError";
}

/**
 * Runs a command to its end, with the repository's own tools first on the path, and returns what it
 * printed.
 *
 * @throws CommandError if it fails.
 */
export function run(
  command: string,
  args: readonly string[],
  options: {
    readonly cwd?: string;
    readonly env?: Env;
    readonly timeoutMs?: number;
  } = {},
): Promise<string> {
  // Windows spells it `Path`, which would be searched instead of ours.
  const { PATH, Path: _, ...inherited } = process.env;
  const env = {
    ...inherited,
    PATH: [tools, PATH].join(delimiter),
    TURBO_TELEMETRY_DISABLED: "1",
    NO_COLOR: "1",
    ...options.env,
  };
  const { cwd = root, timeoutMs = 0 } = options;
  return new Promise((resolve, reject) => {
    // On Windows, the commands of packages are scripts of its shell, which needs quoted arguments.
    const call = normalizeSpawnCommand(command, args, { cwd, env });
    const limits = { maxBuffer: outputBytesMax, timeout: timeoutMs };
    execFile(call.command, call.args, { ...call.options, ...limits }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const line = [command, ...args].join(" ");
      reject(new CommandError(`${line}\n${stdout}${stderr}`, { cause: error }));
    });
  });
}

let pathOfNpx: Promise<string> | undefined;

/** Returns a `PATH` with the repository's own tools and the pinned version of pnpm. */
export async function pathWithPnpm(): Promise<string> {
  // Inside the repository, npx would first spend seconds on reading all of `node_modules`.
  const args = ["-y", `--package=${pnpmPackage}`, "--", "node", "--print", "process.env.PATH"];
  pathOfNpx ??= run("npx", args, { cwd: homedir() });
  return [tools, (await pathOfNpx).trim()].join(delimiter);
}

/** Runs pnpm, the version that the repository is pinned to. */
export async function pnpm(
  args: readonly string[],
  options?: { readonly cwd?: string },
): Promise<string> {
  return run("pnpm", args, { ...options, env: { PATH: await pathWithPnpm() } });
}
