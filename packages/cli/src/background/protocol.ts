import { createHash } from "node:crypto";
import { chmodSync, globSync, lstatSync, mkdirSync, statSync } from "node:fs";
import { createConnection, type Socket } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Environment } from "../environment.ts";
import { version } from "../version.ts";

/** A command for the background process. */
export interface BackgroundRequest {
  /** The command's arguments. An empty list tells the process to exit. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  /** The widths of stdout and stderr, if they are terminals. */
  readonly columns: { readonly stdout?: number; readonly stderr?: number };
}

/** A part of the answer: output as base64, and the exit code at the end. */
export type BackgroundAnswer =
  | { readonly to: "stdout" | "stderr"; readonly data: string }
  | { readonly exitCode: number };

/** The read-only commands, by their first words. */
const readOnlyCommands = new Set([
  "names groups",
  "names peers",
  "names collections",
  "names streams",
  "status",
  "data locks",
  "data schedules",
  "data status",
  "functions ls",
  "groups leader",
  "groups log",
  "groups ls",
  "groups status",
  "peers graph",
  "peers ls",
  "peers show",
  "peers why",
  "queue ls",
  "log ls",
  "log show",
  "collections get",
  "collections keys",
  "collections ls",
  "streams ls",
  "streams show",
]);

/**
 * Options that must be handled by the calling process, because they use its stdin or its log, or
 * run until interrupted.
 */
const ownOptions = /^(-q?[wvh]|--(watch|metrics|verbose|help|listen)\b)|(^|=)-$/;

/**
 * Returns the socket path of the background process. It depends on the user and the build, so that
 * a process with different code never answers. There is no path on Windows or if the feature is
 * turned off. When running from source, the feature must be turned on explicitly.
 */
export function socketPath({ env }: Pick<Environment, "env">): string | undefined {
  const { MOSAIK_BACKGROUND: wanted } = env;
  const program = process.argv[1] ?? "";
  if (process.platform === "win32" || wanted === "off") return undefined;
  if (program.endsWith(".ts") && wanted !== "on") return undefined;
  const { uid } = userInfo();
  const folder = join(env["XDG_RUNTIME_DIR"] ?? tmpdir(), `mosaik-${uid}`);
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (lstatSync(folder).uid !== uid) return undefined; // it belongs to another user
    chmodSync(folder, 0o700);
    const isSource = program.endsWith(".ts");
    const changed = isSource ? lastChange(packagesFolder) : statSync(program).mtimeMs;
    const build = `${version} ${program} ${changed}`;
    const digits = createHash("sha256").update(build).digest("hex").slice(0, 16);
    return join(folder, `${digits}.sock`);
  } catch {
    return undefined; // commands work without it
  }
}

/** The folder of all packages, for a program that runs from its sources. */
const packagesFolder = fileURLToPath(new URL("../../../", import.meta.url));

/** Returns a value that changes whenever a source file of the packages in the folder changes. */
export function lastChange(folder: string): string {
  const sources = globSync("*/src/**/*.ts", { cwd: folder });
  const times = sources.map((source) => statSync(join(folder, source)).mtimeMs);
  return `${sources.length} ${Math.max(...times)}`;
}

/** Connects to the process behind a socket, if there is one. */
export function connectTo(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = createConnection(path);
    socket.once("connect", () => resolve(socket));
    socket.on("error", () => resolve(undefined)); // a later one closes the socket
  });
}

/** True for a command that the background process can answer. */
export function canRunInBackground(
  args: readonly string[],
  { env }: Pick<Environment, "env">,
): boolean {
  const [first = "", second = ""] = args;
  const isKnown = readOnlyCommands.has(first) || readOnlyCommands.has(`${first} ${second}`);
  return isKnown && !env["DEBUG"] && !args.some((arg) => ownOptions.test(arg));
}
