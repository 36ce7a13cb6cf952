import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { formatInvite } from "@mosaik/transport";
import { type ActFlags, requireOption } from "../config/options.ts";
import { readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { credentialsOf } from "../network/admission.ts";
import { readKeyOf } from "../network/inspect.ts";
import { type CliNode, findLocalKey, type NodeSession, withNode } from "../network/join.ts";
import { notice, Printer } from "../output/printer.ts";
import { whenAborted } from "../output/repeat.ts";
import { servePage } from "./serve.ts";

/** Options of `inspect`. */
export type InspectorOptions = ActFlags & {
  readonly port?: string | undefined;
  readonly open: boolean;
  readonly page?: string | undefined;
  readonly pageKeyFile?: string | undefined;
  readonly pageTicketFile?: string | undefined;
};

const addressDefault = "127.0.0.1:4181";

/** Serves the inspector until interrupted. The page joins the network through this node. */
export async function inspect(environment: Environment, options: InspectorOptions): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  const folder = options.page === undefined ? pageFolder() : resolve(environment.cwd, options.page);
  const address = addressOf(options.port ?? addressDefault);
  checkPageCredentials(options);
  const defaults = { listen: "for-local-pages" } as const;
  await withNode(
    environment,
    options,
    async (session) => {
      await using page = await servePage(folder, address);
      const invite = await inviteOf(environment, options, session);
      const url = page.linkTo(`#join=${encodeURIComponent(invite)}`);
      if (printer.format === "table") printer.value(`open this URL (valid once): ${url}`);
      else printer.item({ event: "serving", url }, () => []);
      if (options.open && environment.stdout.isTTY === true) open(environment, options, url);
      await whenAborted(session.signal);
    },
    defaults,
  );
}

/** Checks the address: the inspector is served only to this machine. */
function addressOf(given: string): string {
  const address = /^\d+$/.test(given) ? `127.0.0.1:${given}` : given;
  if (/^(127\.0\.0\.1|localhost)?:\d+$/.test(address)) return address;
  throw new CliError("USAGE", `cannot serve on '${given}': expected a port or a loopback address`, {
    hint: "serve it on 127.0.0.1 and use ssh -L from other machines",
  });
}

/** The page is a node of its own, so it cannot use the key and the tickets of this command. */
function checkPageCredentials(options: InspectorOptions): void {
  const { admit, authorityKey, pageKeyFile, pageTicketFile } = options;
  if (pageTicketFile !== undefined) requireOption(pageKeyFile, "--page-key-file");
  if (admit === undefined || (authorityKey ?? pageTicketFile) !== undefined) return;
  throw new CliError("USAGE", "the network asks for tickets, and the page has none", {
    hint: "add --page-key-file and --page-ticket-file, or --authority-key",
  });
}

async function inviteOf(
  environment: Environment,
  options: InspectorOptions,
  { node }: NodeSession<CliNode>,
): Promise<string> {
  const { secret: text, secretFile: file, secretEnv: env } = options;
  const secret = await readSecret(environment, { text, file, env });
  const readKey = (await readKeyOf(environment, options)) ?? (await findLocalKey());
  // The browser gets a key of its own with a ticket that expires, and never the key of the authority.
  const { pageKeyFile: keyFile, pageTicketFile: ticketFile, authorityKey } = options;
  const visitor = await credentialsOf(
    environment,
    { keyFile, ticketFile, authorityKey },
    node.name,
  );
  return formatInvite({
    network: node.name,
    seeds: node.addresses.slice(0, 16),
    ...(secret === undefined ? {} : { secret }),
    ...(readKey === undefined ? {} : { readKey }),
    ...(visitor.tickets.length > 0 && { visitor }),
  });
}

const openers: Readonly<Record<string, readonly [string, ...string[]]>> = {
  darwin: ["open"],
  win32: ["cmd", "/c", "start", ""],
};

function open(environment: Environment, options: InspectorOptions, url: string): void {
  const [program, ...args] = openers[process.platform] ?? ["xdg-open"];
  const child = spawn(program, [...args, url], { stdio: "ignore", detached: true });
  child.once("error", () =>
    notice(environment, options, "cannot open a browser: open the URL yourself"),
  );
  child.unref();
}

/** Folders of the page, relative to the built code and to the sources. */
const places = ["inspector", "../../dist/inspector"];

/**
 * Finds the folder of the built inspector.
 *
 * @throws `NOT_FOUND` if this package was built without it.
 */
function pageFolder(): string {
  const folders = places.map((place) => join(import.meta.dirname, place));
  const found = folders.find((folder) => existsSync(join(folder, "index.html")));
  if (found !== undefined) return found;
  throw new CliError("NOT_FOUND", "this build of @mosaik/cli does not include the inspector", {
    hint: "build the repository first: npx -y pnpm@12.21.0 build",
  });
}
