import { rmSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import type { Environment } from "../environment.ts";
import { Interrupted } from "../exit.ts";
import { KeptNodes } from "../network/kept-nodes.ts";
import { run } from "../program.ts";
import {
  type BackgroundAnswer,
  type BackgroundRequest,
  connectTo,
  socketPath,
} from "./protocol.ts";

/** The process exits after this many milliseconds without a command. */
const idleMs = 120_000;

/**
 * Runs this user's read-only commands, and keeps their nodes connected between commands. It exits
 * after two minutes without a command, or if another background process is already running.
 */
export async function serveBackground(environment: Environment): Promise<void> {
  const path = socketPath(environment);
  if (path === undefined) return;
  const nodes = new KeptNodes();
  const over = Promise.withResolvers<void>();
  let running = 0;
  let idle: NodeJS.Timeout | undefined;
  const answer = async (request: BackgroundRequest, socket?: Socket): Promise<void> => {
    if (request.args.length === 0) return over.resolve();
    running++;
    clearTimeout(idle);
    const gone = new AbortController();
    socket?.once("close", () => gone.abort(new Interrupted("SIGINT", 130)));
    const send = (part: BackgroundAnswer): void => {
      if (socket?.writable) socket.write(`${JSON.stringify(part)}\n`);
    };
    const exitCode = await run(request.args, environmentOf(request, send, gone.signal, nodes));
    send({ exitCode });
    socket?.end();
    running--;
    if (running === 0) idle = setTimeout(over.resolve, idleMs);
  };
  const server = createServer((socket) => {
    socket.on("error", () => {}); // its command was interrupted
    const lines = createInterface({ input: socket });
    lines.on("error", () => {}); // It repeats the errors of the socket.
    lines.once("line", async (line) => {
      try {
        await answer(JSON.parse(line), socket);
      } catch {
        socket.destroy(); // A request that is cut off or malformed must not end the other commands.
      }
    });
  });
  // The command that started this process, to join its network.
  const first: BackgroundRequest = JSON.parse(await text(environment.stdin));
  if (!(await isAlone(server, path))) return;
  environment.signal.addEventListener("abort", () => over.resolve(), { once: true });
  void answer(first);
  await over.promise;
  clearTimeout(idle);
  server.close();
  await nodes.close();
}

/**
 * Listens on the socket unless another process already does. A process that was killed leaves a
 * stale socket file behind.
 */
async function isAlone(server: Server, path: string): Promise<boolean> {
  const other = await connectTo(path);
  other?.destroy();
  if (other !== undefined) return false;
  rmSync(path, { force: true });
  return new Promise((resolve) => {
    server.once("error", () => resolve(false));
    server.listen(path, () => resolve(true));
  });
}

function environmentOf(
  { env, cwd, columns }: BackgroundRequest,
  send: (part: BackgroundAnswer) => void,
  signal: AbortSignal,
  nodes: KeptNodes,
): Environment {
  const sink = (to: "stdout" | "stderr"): Environment["stdout"] => {
    const width = columns[to];
    const stream = new Writable({
      write(chunk: Buffer, _, done) {
        send({ to, data: chunk.toString("base64") });
        done();
      },
    });
    return width === undefined ? stream : Object.assign(stream, { isTTY: true, columns: width });
  };
  const [stdout, stderr] = [sink("stdout"), sink("stderr")];
  return { stdin: Readable.from([]), stdout, stderr, env, cwd, signal, nodes };
}
