import { resolve } from "node:path";
import { discovery } from "@mosaik/discovery";
import { jwtTickets } from "@mosaik/discovery/tickets";
import { serveHealth, serveMetrics } from "@mosaik/operations";
import { openIdentity } from "@mosaik/storage/node";
import { composeNode, diagnostics } from "@mosaik/transport";
import type { Libp2pTransportOptions } from "@mosaik/transport/libp2p";
import type { NodeFlags } from "../config/options.ts";
import { readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import type { CliNode } from "../network/join.ts";
import { baseInit, findLocalKey } from "../network/join.ts";
import { notice, Printer } from "../output/printer.ts";
import type { Line } from "../terminal/text.ts";

type Relay = NonNullable<Libp2pTransportOptions["relay"]>;

/** Options of `relay`. */
export type RelayFlags = NodeFlags & {
  readonly maxReservations?: number | undefined;
  readonly limitBytes?: number | undefined;
  readonly limitDuration?: number | undefined;
  readonly limitHourly?: number | undefined;
};

/** Runs a relay until interrupted and prints its limits. */
export async function runRelay(environment: Environment, options: RelayFlags): Promise<void> {
  const { maxReservations, limitBytes, limitDuration, limitHourly } = options;
  const relay = {
    ...(maxReservations === undefined ? {} : { reservationsMax: maxReservations }),
    ...(limitBytes === undefined ? {} : { bytesMax: limitBytes }),
    ...(limitDuration === undefined ? {} : { durationMaxMs: limitDuration }),
    ...(limitHourly === undefined ? {} : { bytesPerHourMax: limitHourly }),
  };
  const reservations = maxReservations ?? 1024;
  const limits = { reservations, bytes: limitBytes, ms: limitDuration, hourlyBytes: limitHourly };
  await runNode(environment, { ...options, tag: options.tag ?? ["relay"], relay, limits });
}

/** Runs a node until interrupted; then it leaves the network and closes. */
export async function runNode(
  environment: Environment,
  options: NodeFlags & { readonly relay: Relay; readonly limits?: object },
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  const node = await startNode(environment, options);
  try {
    const { health, metrics } = options;
    await using healthy =
      health === undefined ? undefined : await serveHealth(node, { listen: health });
    await using measured =
      metrics === undefined ? undefined : await serveMetrics(node, { listen: metrics });
    announce(printer, node, {
      health: healthy && `${healthy.url}/readyz`,
      metrics: measured && `${measured.url}/metrics`,
      limits: options.limits,
    });
    await ended(environment.signal);
  } finally {
    notice(environment, options, "leaving the network");
    await node.close();
  }
  environment.signal.throwIfAborted();
}

async function startNode(
  environment: Environment,
  options: NodeFlags & { readonly relay: Relay },
): Promise<CliNode> {
  const { dir, relay, readKey, readKeyFile, readKeyEnv } = options;
  const { writeKey, writeKeyFile, writeKeyEnv } = options;
  const listen = relay === false ? "for-peers" : "for-peers-and-pages";
  const init = await baseInit(
    environment,
    { ...options, tag: options.tag ?? ["node"] },
    { listen, relay, logs: options.logFormat ?? "text", origins: options.origin },
  );
  const reading = await readSecret(environment, {
    text: readKey,
    file: readKeyFile,
    env: readKeyEnv,
  });
  const writing = await readSecret(environment, {
    text: writeKey,
    file: writeKeyFile,
    env: writeKeyEnv,
  });
  const identity =
    dir === undefined
      ? undefined
      : await openIdentity(resolve(environment.cwd, dir), init.secretKey);
  const services = {
    discovery: discovery(),
    diagnostics: diagnostics({
      localKey: findLocalKey,
      loopback: options.behindProxy === undefined,
      ...(reading === undefined ? {} : { readKey: reading }),
      ...(writing === undefined ? {} : { writeKey: writing }),
    }),
  };
  try {
    return await composeNode({
      ...init,
      ...(identity && { identity }),
      ...(options.admit !== undefined && {
        admit: jwtTickets({ issuer: options.admit, class: "join" }),
      }),
      authorities: options.authority ?? [],
      services,
    });
  } catch (error) {
    await identity?.close(); // also if it failed before there was anything to close
    throw error;
  }
}

/** Additional endpoints and limits of the node. */
interface Service {
  readonly health: string | undefined;
  readonly metrics: string | undefined;
  readonly limits: object | undefined;
}

function announce(printer: Printer, node: CliNode, service: Service): void {
  const { health, metrics, limits } = service;
  const { name: network, peer, addresses } = node;
  const invite = addresses.length > 0 ? node.invite() : undefined;
  const facts = {
    event: "listening",
    network,
    peer,
    addresses: [...addresses],
    invite,
    ...service,
  };
  if (printer.format !== "table") return printer.item(facts, () => []);
  const limited = Object.entries(limits ?? {}).map(([what, most]) => `${what} ${most ?? "any"}`);
  const lines: Line[] = [
    [{ text: `network  ${network}` }],
    [{ text: `peer     ${peer}` }],
    ...addresses.map((address) => [{ text: `address  ${address}` }]),
    ...(health === undefined ? [] : [[{ text: `health   ${health}` }]]),
    ...(metrics === undefined ? [] : [[{ text: `metrics  ${metrics}` }]]),
    ...(limits === undefined ? [] : [[{ text: `limits   ${limited.join(", ")}` }]]),
  ];
  printer.lines(lines);
  // never cut, since it is for copying
  printer.value(`invite   ${invite ?? "none: this node does not listen"}`);
}

function ended(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
