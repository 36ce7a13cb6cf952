import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Environment } from "../environment.ts";
import { exitCodes, type Interrupted } from "../exit.ts";
import {
  type BackgroundAnswer,
  type BackgroundRequest,
  canRunInBackground,
  connectTo,
  socketPath,
} from "./protocol.ts";

/**
 * Runs a command in the background process, which saves the time that it takes to join the network.
 * Returns the exit code, or `undefined` if there is no such process or it cannot run the command.
 */
export async function runInBackground(
  args: readonly string[],
  environment: Environment,
): Promise<number | undefined> {
  const path = canRunInBackground(args, environment) ? socketPath(environment) : undefined;
  const socket = path === undefined ? undefined : await connectTo(path);
  if (socket === undefined) return undefined;
  const { signal, stderr } = environment;
  const stop = (): void => void socket.destroy();
  signal.addEventListener("abort", stop, { once: true });
  socket.write(`${JSON.stringify(requestOf(args, environment))}\n`);
  let exitCode: number | undefined;
  let hasOutput = false;
  const lines = createInterface({ input: socket });
  lines.on("error", () => {}); // the socket closes
  lines.on("line", (line) => {
    const answer: BackgroundAnswer = JSON.parse(line); // from a process of the same build
    if ("exitCode" in answer) exitCode = answer.exitCode;
    else environment[answer.to].write(Buffer.from(answer.data, "base64"));
    hasOutput = true;
  });
  await new Promise((resolve) => socket.once("close", resolve));
  signal.removeEventListener("abort", stop);
  if (signal.aborted) return (signal.reason as Interrupted).exitCode; // see Environment.signal
  if (exitCode !== undefined || !hasOutput) return exitCode;
  stderr.write("the background process exited before it had answered: run the command again\n");
  return exitCodes.failed;
}

function requestOf(
  args: readonly string[],
  { env, cwd, stdout, stderr }: Environment,
): BackgroundRequest {
  const columnsOf = (sink: Environment["stdout"]) =>
    sink.isTTY ? (sink.columns ?? 80) : undefined;
  const [out, err] = [columnsOf(stdout), columnsOf(stderr)];
  const columns = { ...(out && { stdout: out }), ...(err && { stderr: err }) };
  return { args, env, cwd, columns };
}

/**
 * Starts the background process after a read-only command on a terminal, so that the next command
 * is answered at once. The process repeats that command first to join the network, and later exits
 * by itself.
 */
export function startBackground(args: readonly string[], environment: Environment): void {
  const { env, stdout } = environment;
  const isWanted = stdout.isTTY === true || env["MOSAIK_BACKGROUND"] === "on";
  if (!isWanted || !canRunInBackground(args, environment) || socketPath(environment) === undefined)
    return;
  const program = process.argv[1] ?? "";
  const child = spawn(process.execPath, [...process.execArgv, program, backgroundWord], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    cwd: "/",
    env: env as NodeJS.ProcessEnv,
  });
  child.on("error", () => {}); // commands work without it
  child.stdin?.on("error", () => {}).end(JSON.stringify(requestOf(args, environment)));
  child.unref();
}

/** The internal argument that starts the background process. */
export const backgroundWord = "__background";
