import { issueTicket } from "@mosaik/discovery/tickets";
import type { PeerId } from "@mosaik/primitives";
import { checkJsonNumbers, isId } from "@mosaik/primitives/internal";
import { formatInvite, type Grant, parseInvite, type TicketLimits } from "@mosaik/transport";
import { checkGrants, isInvite } from "@mosaik/transport/internal";
import {
  createRemoteJWKSet,
  decodeJwt,
  decodeProtectedHeader,
  errors,
  importJWK,
  type JWTPayload,
  jwtVerify,
} from "jose";
import { readArgument } from "../config/input.ts";
import {
  type InspectFlags,
  type PrintFlags,
  requireOption,
  timeoutDefaultMs,
} from "../config/options.ts";
import { readPipedSecretKey, readSecret, readText } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError, messageOf } from "../errors.ts";
import { readKeyOf } from "../network/inspect.ts";
import { type Facts, factLines, Printer } from "../output/printer.ts";

/** Tickets are signed with Ed25519 keys, like those of peers. */
const algorithm = "EdDSA";

/** The public key of an issuer, from its peer id or a file with it. */
function issuerKey(environment: Environment, named: string): ReturnType<typeof importJWK> {
  const peer = isId(named.toLowerCase()) ? named : readText(environment, named).trim();
  if (!isId(peer.toLowerCase()))
    throw new CliError(
      "USAGE",
      `'${named}' is neither a peer id nor a file that contains a peer id`,
    );
  const x = Buffer.from(peer, "hex").toString("base64url");
  return importJWK({ kty: "OKP", crv: "Ed25519", x }, algorithm);
}

/** Options of `tickets issue`. */
export type IssueOptions = PrintFlags & {
  readonly issuerKey?: string | undefined;
  readonly network?: string | undefined;
  readonly grant?: readonly string[] | undefined;
  readonly sub?: string | undefined;
  readonly any?: true | undefined;
  readonly class?: string | undefined;
  readonly quota?: number | undefined;
  readonly rate?: number | undefined;
  readonly maxLease?: number | undefined;
  readonly ttl?: number | undefined;
  readonly claims?: string | undefined;
};

const reserved = ["iss", "sub", "iat", "exp", "jti", "network", "class", "grants", "limits"];

/** Issues a ticket and prints it. */
export async function printNewTicket(
  environment: Environment,
  options: IssueOptions,
): Promise<void> {
  const { sub, any, ttl } = options;
  if ((sub === undefined) === (any === undefined)) {
    throw new CliError("USAGE", "expected either --sub PEER or --any");
  }
  if (sub !== undefined && !isId(sub)) throw notAPeerId(sub);
  if (sub === undefined && options.quota !== undefined)
    throw new CliError("USAGE", "--quota counts for each peer id, so it needs --sub PEER");
  const permission = requireOption(options.class, "--class");
  const file = requireOption(options.issuerKey, "--issuer-key");
  const network = requireOption(options.network, "--network");
  const limits = limitsOf(options);
  const issued = await issueTicket({
    network: isInvite(network) ? parseInvite(network).network : network,
    ...(options.grant !== undefined && { grants: grantsOf(options.grant) }),
    ...(limits !== undefined && { limits }),
    secretKey: await readPipedSecretKey(environment, file),
    peer: sub === undefined ? "any" : (sub as PeerId), // checked
    class: permission,
    claims: claimsOf(options.claims),
    ...(ttl !== undefined && { lifetimeMs: ttl }),
  });
  const { ticket, id, issuer, expiresAt } = issued;
  new Printer(environment, options, "value").whole({ ticket, id, issuer, expiresAt }, ticket);
}

/** A ticket confers trust, so a name or the start of an id will not do: a peer can choose them. */
function notAPeerId(text: string): CliError {
  return new CliError("USAGE", `'${text}' is not a peer id`, {
    hint: "use all 64 digits of the id; the owner of the key gets them with mosaik id peer KEY_FILE",
  });
}

function grantsOf(texts: readonly string[]): readonly Grant[] {
  try {
    checkGrants("--grant", texts);
    return texts;
  } catch (cause) {
    throw new CliError("USAGE", messageOf(cause), { cause });
  }
}

function limitsOf({ quota, rate, maxLease }: IssueOptions): TicketLimits | undefined {
  const given = [quota, rate, maxLease].filter((value) => value !== undefined);
  if (given.length === 0) return undefined;
  if (!given.every((value) => Number.isSafeInteger(value) && value > 0)) {
    const message = "--quota, --rate and --max-lease must be whole numbers above 0";
    throw new CliError("USAGE", message, { hint: "leave an option out to set no limit" });
  }
  return { quotaBytes: quota, requestsPerSecond: rate, maxLeaseMs: maxLease };
}

function claimsOf(text: string | undefined): Readonly<Record<string, unknown>> {
  if (text === undefined) return {};
  let claims: unknown;
  try {
    claims = JSON.parse(text);
  } catch (cause) {
    throw new CliError("USAGE", "the claims are not JSON", { cause });
  }
  try {
    checkJsonNumbers(text);
  } catch (cause) {
    throw new CliError("USAGE", `in the claims, ${messageOf(cause)}`, { cause });
  }
  if (typeof claims !== "object" || claims === null || Array.isArray(claims)) {
    throw new CliError("USAGE", "the claims are not a JSON object");
  }
  const taken = Object.keys(claims).find((name) => reserved.includes(name));
  if (taken !== undefined) throw new CliError("USAGE", `the claim '${taken}' is reserved`);
  return { ...claims };
}

/** Options of `tickets verify`. */
export type VerifyOptions = PrintFlags & {
  readonly key?: string | undefined;
  readonly jwks?: string | undefined;
  readonly peer?: string | undefined;
  readonly class?: string | undefined;
  readonly timeout?: number | undefined;
};

/**
 * Verifies a ticket and prints its claims.
 *
 * @throws `VERIFICATION_FAILED`.
 */
export async function verifyTicket(
  environment: Environment,
  given: string,
  options: VerifyOptions,
): Promise<void> {
  const token = await readArgument(environment, given);
  const claims = await verifyJwt(environment, token, options);
  const { peer, class: permission } = options;
  const { class: named } = claims as { readonly class?: unknown };
  if (peer !== undefined && !isId(peer)) throw notAPeerId(peer);
  if (peer !== undefined && claims.sub !== undefined && claims.sub !== peer) {
    throw invalidTicket("the ticket is for another peer");
  }
  if (permission !== undefined && named !== permission)
    throw invalidTicket(`the ticket does not permit '${permission}'`);
  print(environment, options, { valid: true, claims });
}

/** Prints the content of a ticket or invite without verifying it. Secrets in invites are hidden. */
export async function inspectTicket(
  environment: Environment,
  given: string,
  options: PrintFlags,
): Promise<void> {
  const token = await readArgument(environment, given);
  if (isInvite(token)) {
    const { network, seeds, secret, readKey } = parseInvite(token);
    const carries = Object.entries({ secret, readKey })
      .filter(([, value]) => value !== undefined)
      .map(([name]) => name);
    return print(environment, options, { kind: "invite", network, seeds, carries });
  }
  try {
    const facts = { header: decodeProtectedHeader(token), claims: decodeJwt(token) };
    print(environment, options, { kind: "ticket", ...facts });
  } catch (cause) {
    throw new CliError("VERIFICATION_FAILED", "this is neither a ticket nor an invite", {
      cause,
      hint: "copy the whole line: a ticket has three parts with dots between them, and an invite starts with 'mosaik:'",
    });
  }
}

async function verifyJwt(
  environment: Environment,
  token: string,
  { key, jwks, timeout = timeoutDefaultMs }: VerifyOptions,
): Promise<JWTPayload> {
  if ((key === undefined) === (jwks === undefined)) {
    throw new CliError("USAGE", "expected either --key or --jwks");
  }
  const rules = { algorithms: [algorithm], requiredClaims: ["exp", "class"] };
  try {
    if (key !== undefined)
      return (await jwtVerify(token, await issuerKey(environment, key), rules)).payload;
    const url = URL.parse(jwks ?? "");
    if (url === null) throw new CliError("USAGE", `'${jwks}' is not a URL`);
    const keys = createRemoteJWKSet(url, { timeoutDuration: timeout });
    return (await jwtVerify(token, keys, rules)).payload;
  } catch (cause) {
    if (cause instanceof errors.JWKSTimeout) {
      const message = `no JWK set received after ${timeout / 1_000} s`;
      throw new CliError("TIMEOUT", message, { cause });
    }
    if (jwks !== undefined && cause instanceof TypeError) {
      throw new CliError("UNAVAILABLE", `no answer from ${jwks}`, {
        cause,
        hint: "check its address and that it is running",
      });
    }
    if (!(cause instanceof errors.JOSEError)) throw cause;
    throw invalidTicket(reasonOf(cause), cause);
  }
}

function reasonOf(error: errors.JOSEError): string {
  if (error instanceof errors.JWTExpired) return "the ticket has expired";
  if (error instanceof errors.JWSSignatureVerificationFailed)
    return "the signature does not match the key";
  return error.message;
}

function invalidTicket(reason: string, cause?: unknown): CliError {
  return new CliError("VERIFICATION_FAILED", reason, {
    cause,
    hint: "decode it: mosaik tickets inspect TOKEN",
  });
}

function print(environment: Environment, options: PrintFlags, facts: Facts): void {
  new Printer(environment, options).one(facts, () => {
    const flat = Object.entries(facts).flatMap(([name, value]) => linesOf(name, value));
    return factLines(flat);
  });
}

function linesOf(name: string, value: unknown): (readonly [string, string])[] {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    return [[name, textOf(name, value)]];
  }
  return Object.entries(value).map(([key, inner]) => [key, textOf(key, inner)]);
}

function textOf(name: string, value: unknown): string {
  if (/^(exp|iat|nbf)$/.test(name)) return new Date(Number(value) * 1_000).toISOString();
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** Prints an invite to a network, with the seeds of the options. */
export async function writeInvite(
  environment: Environment,
  options: InspectFlags & {
    readonly withSecret?: true | undefined;
    readonly withReadKey?: true | undefined;
  },
): Promise<void> {
  const { network, seed = [], secret: text, secretFile: file, secretEnv: env } = options;
  if (network === undefined || isInvite(network)) {
    throw new CliError("INVALID_CONFIG", "no network name given for the invite", {
      hint: "add --network NAME, or an invite",
    });
  }
  const seeds = seed.flatMap((each) => (isInvite(each) ? parseInvite(each).seeds : [each]));
  if (seeds.length === 0)
    throw new CliError("INVALID_CONFIG", "an invite needs at least one seed", {
      hint: "check the name of the network, or add --seed ADDRESS or the invite that a node prints",
    });
  const secret = options.withSecret
    ? await readSecret(environment, { text, file, env })
    : undefined;
  if (options.withSecret && secret === undefined) {
    throw new CliError("USAGE", "--with-secret needs the secret: add --secret-file");
  }
  const readKey = options.withReadKey ? await readKeyOf(environment, options) : undefined;
  if (options.withReadKey && readKey === undefined) {
    throw new CliError("USAGE", "--with-read-key needs the key: add --read-key-file");
  }
  const invite = formatInvite({
    network,
    seeds,
    ...(secret === undefined ? {} : { secret }),
    ...(readKey === undefined ? {} : { readKey }),
  });
  new Printer(environment, options, "value").whole({ invite, network, seeds }, invite);
}
