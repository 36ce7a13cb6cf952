import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import { defineFunction } from "@mosaik/functions";
import { onAbort } from "@mosaik/primitives";
import type { JoinFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withCustomNode } from "../../network/join.ts";
import { jsonOf, Printer } from "../../output/printer.ts";
import { whenTerminated } from "../../output/repeat.ts";
import { hasProcessGroups, supervise } from "../node/child-command.ts";
import { codecs } from "../streams/definition.ts";
import { startFunctionNode } from "./call.ts";

/** Serves a function until interrupted: each call runs a command. */
export async function serveFunction(
  environment: Environment,
  name: string,
  command: readonly string[],
  options: JoinFlags & {
    readonly maxConcurrent?: number | undefined;
    readonly functionVersion?: number | undefined;
    readonly codec?: "superjson" | "json" | "msgpack" | undefined;
  },
): Promise<void> {
  const { maxConcurrent, functionVersion: version = 1, codec = "superjson" } = options;
  const definition = defineFunction<unknown, unknown>(name, { version, codec: codecs[codec] });
  const printer = new Printer(environment, options);
  await withCustomNode(
    environment,
    options,
    startFunctionNode,
    async ({ node, signal }) => {
      await using _ = node.functions.serve(
        definition,
        (input, call) => runCommand(environment, command, input, call.signal),
        maxConcurrent === undefined ? {} : { maxConcurrent },
      );
      printer.one({ serving: name, peer: node.peer }, () => [
        [{ text: `serving '${name}' on node ${node.nameOf(node.peer)}; Ctrl-C stops it` }],
      ]);
      await whenTerminated(signal);
    },
    { listen: "for-peers", logs: "text" },
  );
}

/** Runs the command of one call. Its output is the answer; if it fails, so does the call. */
async function runCommand(
  { env, cwd }: Environment,
  [program = "", ...args]: readonly string[],
  input: unknown,
  signal: AbortSignal,
): Promise<unknown> {
  signal.throwIfAborted();
  const child = spawn(program, args, {
    stdio: ["pipe", "pipe", "inherit"],
    env,
    cwd,
    detached: hasProcessGroups,
  });
  const { exit, end } = supervise(child);
  using _stopping = onAbort(signal, end);
  child.stdin.on("error", () => {}); // the command may exit without reading its input
  child.stdin.end(jsonOf(input));
  const [output, code] = await Promise.all([text(child.stdout), exit]);
  signal.throwIfAborted();
  if (code !== 0) throw new CliError("HANDLER_FAILED", `${program} exited with ${code}`);
  return output.trim() === "" ? undefined : JSON.parse(output);
}
