import { globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { parseTicketFile } from "@mosaik/discovery/internal";
import { digest } from "@mosaik/primitives";
import { decodeInput } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import type { ComposeNodeOptions, NodeHandle } from "@mosaik/transport";
import type { JoinFlags } from "../config/options.ts";
import { readSecretKey, readText } from "../config/secrets.ts";
import { configFolder } from "../config/sources.ts";
import type { Environment } from "../environment.ts";
import { messageOf } from "../errors.ts";
import { notice } from "../output/printer.ts";

/** The options that set a node's identity and which peers it admits. */
type Admission = Pick<
  ComposeNodeOptions,
  "secretKey" | "tickets" | "admit" | "authorities" | "revocations"
>;

/** A network, and the keys whose bans and revocations count in it. */
type Network = Pick<ComposeNodeOptions, "network" | "authorities">;

/**
 * The admission settings of a command's node. Every command gets them from here, through `baseInit`, so that no
 * command is a way into the network for a peer that the other nodes refuse.
 *
 * @throws `FILE_ERROR` or `USAGE` if the key or the tickets cannot be read.
 */
export async function admissionOf(
  environment: Environment,
  options: JoinFlags & CredentialFiles,
  network: string,
): Promise<Admission> {
  const { admit: issuer, authority: authorities = [], ticketFile } = options;
  const { secretKey, tickets } = await credentialsOf(environment, options, network);
  // Without a given key, a node takes the key in its folder.
  const isKeyFixed = options.keyFile !== undefined || options.authorityKey !== undefined;
  return {
    ...(isKeyFixed && { secretKey }),
    tickets: ticketFile === undefined ? tickets : ticketReader(environment, ticketFile, tickets),
    ...(issuer !== undefined && {
      admit: (await import("@mosaik/discovery/tickets")).jwtTickets({ issuer, class: "join" }),
    }),
    authorities,
    revocations: knownRevocations(environment, { network, authorities }),
  };
}

/**
 * Warns if a node that others can dial has a join ticket but does not require one. The network then
 * very likely requires tickets, and `--admit` was forgotten. This is not an error, because tickets
 * are handed out before they become required.
 */
export async function warnIfAdmittingAll(
  environment: Environment,
  { admit, ticketFile }: JoinFlags,
  { tickets = [] }: Admission,
): Promise<void> {
  if (admit !== undefined || ticketFile === undefined) return;
  const { decodeJwt } = await import("jose");
  for (const ticket of typeof tickets === "function" ? await tickets() : tickets) {
    try {
      const { class: purpose, iss } = decodeJwt(ticket);
      if (purpose !== "join") continue;
      notice(
        environment,
        {},
        `warning: this node has a ticket for joining, but admits peers that have none: add --admit ${iss} to the command or its context`,
      );
      return;
    } catch {
      // Tickets for other rules need not be JWTs.
    }
  }
}

/** The files with the keys of a command's node. */
interface CredentialFiles {
  readonly keyFile?: string | undefined;
  readonly authorityKey?: string | undefined;
}

/** How long the ticket that a command issues to itself is valid: a working day, for `top` and the inspector. */
const operatorTicketMs = 12 * 3_600_000;

/**
 * The key of a node. With the key of an authority, the node also gets a new ticket that makes it an
 * operator. That ticket has the class "join", so it admits the node as well if the authority is the network's issuer.
 *
 * @throws `FILE_ERROR` or `USAGE` if a file cannot be read.
 */
async function credentialsOf(
  environment: Environment,
  { keyFile, authorityKey }: CredentialFiles,
  network: string,
): Promise<{ readonly secretKey: Uint8Array; readonly tickets: readonly string[] }> {
  const secretKey =
    keyFile === undefined ? systemRandom.bytes(32) : readSecretKey(environment, keyFile);
  if (authorityKey === undefined) return { secretKey, tickets: [] };
  const { issueTicket } = await import("@mosaik/discovery/tickets");
  const { ticket } = await issueTicket({
    secretKey: readSecretKey(environment, authorityKey),
    peer: ed25519.identity(secretKey).peer,
    class: "join",
    network,
    grants: ["operate:node"],
    lifetimeMs: operatorTicketMs,
  });
  return { secretKey, tickets: [ticket] };
}

/**
 * Returns the function by which a node follows its ticket file. A pipe can be read only once, so it yields a list.
 *
 * @param issued - the tickets that the command has issued to itself.
 * @throws `FILE_ERROR` or `USAGE` if the file cannot be read now.
 */
function ticketReader(environment: Environment, file: string, issued: readonly string[]) {
  const text = readText(environment, file);
  if (!statSync(resolve(environment.cwd, file)).isFile())
    return [...parseTicketFile(text, file), ...issued];
  let hadTickets = text.trim() !== "";
  return async (): Promise<readonly string[]> => {
    const bytes = await readFile(resolve(environment.cwd, file));
    const tickets = parseTicketFile(decodeInput(bytes, `the file ${file}`), file);
    hadTickets ||= tickets.length > 0;
    // The issued tickets must not hide from the node that its file has been emptied.
    return hadTickets && tickets.length === 0 ? [] : [...tickets, ...issued];
  };
}

/**
 * Saves the bans and revocations that a node learns, for the next commands of this user. Without them, a command
 * would admit a banned peer until it has reached a node that knows of the ban.
 */
export function rememberRevocations(
  environment: Environment,
  init: Network & Pick<Admission, "revocations">,
  node: Pick<NodeHandle, "revocations">,
): Disposable {
  const folder = (): string => revocationsFolder(environment, init);
  const fileOf = (text: string): string => join(folder(), digest("mosaik/cli/revocation", text));
  let saved = new Set(init.revocations);
  // Each revocation has a file of its own, so commands that run at the same time cannot undo each other's work.
  const save = (texts: readonly string[]): void => {
    const present = new Set(texts);
    try {
      for (const text of texts.filter((each) => !saved.has(each))) {
        mkdirSync(folder(), { recursive: true, mode: 0o700 });
        writeFileSync(fileOf(text), text);
      }
      // The node drops a revocation when it has expired, or when a later one replaces it.
      for (const text of saved) if (!present.has(text)) rmSync(fileOf(text), { force: true });
      saved = present;
    } catch (error) {
      notice(
        environment,
        {},
        `warning: cannot save the bans of the network, so the next command must learn them from a node again: ${messageOf(error)}`,
      );
    }
  };
  save(node.revocations.value);
  return node.revocations.subscribe(save);
}

/**
 * The authorities are part of the name, because a node drops revocations from keys that it does not
 * trust.
 */
function revocationsFolder(
  environment: Environment,
  { network, authorities = [] }: Network,
): string {
  const name = digest("mosaik/cli/network", JSON.stringify([network, authorities.toSorted()]));
  return join(configFolder(environment), "revocations", name);
}

function knownRevocations(environment: Environment, network: Network): string[] {
  let folder: string;
  try {
    folder = revocationsFolder(environment, network);
  } catch {
    return []; // Without a home folder, none can have been saved.
  }
  return globSync("*", { cwd: folder }).flatMap((name) => {
    try {
      const text = readFileSync(join(folder, name), "utf8");
      // A file that another command is still writing does not have the digest that it is named after.
      return digest("mosaik/cli/revocation", text) === name ? [text] : [];
    } catch {
      return []; // Another command has just removed it.
    }
  });
}
