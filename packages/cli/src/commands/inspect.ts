import { spawn } from "node:child_process";
import { resolve } from "node:path";
import { isMosaikError } from "@mosaik/primitives";
import { every, toolTag } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { ActFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { pageFolder } from "../inspector/page-files.ts";
import { serveInspector } from "../inspector/serve.ts";
import { readKeyOf } from "../network/inspect.ts";
import { withNode } from "../network/join.ts";
import { notice, Printer } from "../output/printer.ts";
import { whenTerminated } from "../output/repeat.ts";

/** Options of `inspect`. */
export type InspectCommandOptions = ActFlags & {
  readonly port?: string | undefined;
  readonly open: boolean;
  readonly page?: string | undefined;
};

const portDefault = 4_181;
const acceptLossEveryMs = 1_000;

/** Joins the network like every other command, and serves the inspector until interrupted. */
export async function inspect(
  environment: Environment,
  options: InspectCommandOptions,
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  const folder = options.page === undefined ? pageFolder() : resolve(environment.cwd, options.page);
  const port = options.port === undefined ? undefined : portOf(options.port);
  const readKey = await readKeyOf(environment, options);
  // Without the tag of a tool, the node would count as a member of the network that it only watches.
  const tag = [...new Set(["inspector", toolTag, ...(options.tag ?? [])])];
  await withNode(environment, { ...options, tag }, async ({ node, signal }) => {
    const serve = (on: number) => serveInspector(node, { folder: () => folder, port: on, readKey });
    await using server = await serve(port ?? portDefault).catch((cause: unknown) => {
      if (!isMosaikError(cause, "LISTEN_FAILED")) throw cause;
      if (port !== undefined) {
        const hint = "choose another port, or any free one: --port 0";
        throw new CliError(cause.code, cause.message, { cause, hint });
      }
      notice(environment, options, `port ${portDefault} is in use, so the inspector takes another`);
      return serve(0);
    });
    const url = server.oneTimeUrl();
    if (printer.format === "table") printer.value(`open this URL (it works once): ${url}`);
    else printer.item({ event: "serving", url }, () => []);
    if (options.open && environment.stdout.isTTY === true) {
      open(environment, options, server.oneTimeUrl());
    }
    // The command outlives data nodes that keep their data in memory. It holds nothing of the old data, so it goes on.
    const stopAccepting = every(systemClock, acceptLossEveryMs, () => node.data.acceptDataLoss());
    await whenTerminated(signal).finally(stopAccepting);
  });
}

/** The port of `--port`. An address is allowed too, but the inspector is served only to this machine. */
function portOf(given: string): number {
  const port = Number(/^(?:(?:127\.0\.0\.1|localhost)?:)?(\d+)$/.exec(given)?.[1]);
  if (port <= 65_535) return port;
  throw new CliError("USAGE", `cannot serve on '${given}': expected a port or a loopback address`, {
    hint: "serve it on 127.0.0.1 and use ssh -L from other machines",
  });
}

const openers: Readonly<Record<string, readonly [string, ...string[]]>> = {
  darwin: ["open"],
  win32: ["cmd", "/c", "start", ""],
};

function open(environment: Environment, options: InspectCommandOptions, url: string): void {
  const [program, ...args] = openers[process.platform] ?? ["xdg-open"];
  const child = spawn(program, [...args, url], { stdio: "ignore", detached: true });
  child.once("error", () =>
    notice(environment, options, "cannot open a browser: open the URL yourself"),
  );
  child.unref();
}
