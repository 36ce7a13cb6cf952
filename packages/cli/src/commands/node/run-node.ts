import { resolve } from "node:path";
import { checkServedSpaces, quotaBytesMin } from "@mosaik/store/internal";
import { formatAddress } from "@mosaik/transport/internal";
import type { Libp2pTransportOptions } from "@mosaik/transport/libp2p";
import { createNode } from "mosaik";
import { serveHealth, serveMetrics } from "mosaik/operations";
import type { NodeFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { rememberRevocations } from "../../network/admission.ts";
import { readKeyOf } from "../../network/inspect.ts";
import { baseInit, type CliNode } from "../../network/join.ts";
import { notice, Printer } from "../../output/printer.ts";
import { whenTerminated } from "../../output/repeat.ts";
import type { Line } from "../../output/text.ts";
import { collectYoungBuffers } from "./young-buffers.ts";

type RelaySetting = NonNullable<Libp2pTransportOptions["relay"]>;

/** Options of `node`. */
type RunFlags = NodeFlags & {
  readonly relay?: RelaySetting | undefined;
  readonly leaveOnClose?: boolean | undefined;
  readonly closeTimeout?: number | undefined;
  readonly data?: "disk" | "memory" | "none" | undefined;
  readonly space?: readonly string[] | undefined;
  readonly replicas?: number | undefined;
  readonly replaceAfter?: number | undefined;
  readonly founders?: number | readonly string[] | undefined;
  readonly joinOnly?: boolean | undefined;
  readonly quota?: number | undefined;
};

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
    ...(maxReservations === undefined ? {} : { maxReservations }),
    ...(limitBytes === undefined ? {} : { maxBytes: limitBytes }),
    ...(limitDuration === undefined ? {} : { maxDurationMs: limitDuration }),
    ...(limitHourly === undefined ? {} : { maxBytesPerHour: limitHourly }),
  };
  const reservations = maxReservations ?? 1024;
  const limits = { reservations, bytes: limitBytes, ms: limitDuration, hourlyBytes: limitHourly };
  const tag = options.tag ?? ["relay"];
  await runNode(environment, { ...options, tag, relay, limits, data: "none" });
}

/** Runs a node until interrupted; then it leaves the network and closes. */
export async function runNode(
  environment: Environment,
  options: RunFlags & { readonly limits?: object },
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  const data = placeOfData(options);
  using _collecting = collectYoungBuffers();
  const node = await startNode(environment, options, data);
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
      data: data === "none" ? undefined : data,
      spaces: options.space,
    });
    // The probes and metrics are served until the node has closed, because a drain can take minutes.
    await whenTerminated(environment.signal).finally(() => {
      notice(environment, options, "leaving the network");
      return node.close({ timeoutMs: options.closeTimeout });
    });
  } finally {
    await node.close();
  }
}

/** Where the node keeps the shared data. @throws `USAGE` if the options contradict each other. */
function placeOfData(flags: RunFlags): NonNullable<RunFlags["data"]> {
  const { dir, data, space, replicas, replaceAfter, quota } = flags;
  const place = data ?? (dir === undefined ? "none" : "disk");
  if (place === "disk" && dir === undefined)
    throw new CliError("USAGE", "--data disk needs a folder", { hint: "add --dir FOLDER" });
  const given = (["space", "replicas", "founders", "quota"] as const).find(
    (name) => flags[name] !== undefined,
  );
  if (place === "none" && given !== undefined) {
    const flag = `--${given}`;
    throw new CliError("USAGE", `${flag} has no effect on a node that keeps no shared data`, {
      hint: `add --dir FOLDER or --data memory, or leave ${flag} out`,
    });
  }
  if (place === "memory" && replicas !== undefined) {
    const message =
      "--replicas has no effect in memory, where every data node holds all its spaces";
    throw new CliError("USAGE", message, {
      hint: "keep the data on disk, or leave --replicas out",
    });
  }
  if (place !== "disk" && flags.leaveOnClose) {
    throw new CliError("USAGE", "--leave-on-close needs a data node on disk", {
      hint: "keep the data on disk with --dir FOLDER, or leave --leave-on-close out",
    });
  }
  if (place !== "disk" && replaceAfter !== undefined) {
    throw new CliError(
      "USAGE",
      "--replace-after has no effect on a node that keeps no data on disk",
      {
        hint: "keep the data on disk, or leave --replace-after out",
      },
    );
  }
  if (flags.joinOnly && place !== "disk") {
    throw new CliError("USAGE", "--join-only needs a data node on disk", {
      hint: "keep the data on disk with --dir FOLDER, or leave --join-only out",
    });
  }
  if (quota !== undefined && quota < quotaBytesMin) {
    throw new CliError(
      "USAGE",
      `--quota must be at least ${quotaBytesMin / 1_024}k, got ${quota} bytes`,
      {
        hint: "add a unit, as in --quota 500M",
      },
    );
  }
  try {
    checkServedSpaces({ space, replicas, quotaBytes: quota, replaceAfterMs: replaceAfter });
  } catch (error) {
    throw new CliError("USAGE", (error as RangeError).message); // the options have the right types
  }
  return place;
}

/** Whether a local address opens the diagnostics, if the options say so. @throws `USAGE` if they contradict each other. */
function loopbackOf({ trustLoopback, behindProxy }: NodeFlags): boolean | undefined {
  if (!behindProxy) return trustLoopback;
  if (!trustLoopback) return false;
  const message = "--trust-loopback would let every visitor of the proxy read the diagnostics";
  throw new CliError("USAGE", message, { hint: "leave out --trust-loopback or --behind-proxy" });
}

async function startNode(
  environment: Environment,
  options: RunFlags,
  data: NonNullable<RunFlags["data"]>,
): Promise<CliNode> {
  const { dir, founders, relay } = options;
  const loopback = loopbackOf(options);
  const listen = relay ? "for-peers-and-pages" : "for-peers";
  const init = await baseInit(
    environment,
    { ...options, tag: options.tag ?? ["node"] },
    { listen, relay, mdns: false, logs: options.logFormat ?? "text", origins: options.origin },
  );
  const readKey = await readKeyOf(environment, options);
  const node = await createNode({
    ...init,
    ...(dir !== undefined && { dir: resolve(environment.cwd, dir) }),
    ...(data !== "disk" && { data: data === "memory" ? data : false }),
    ...(founders !== undefined && { founders }),
    leaveOnClose: options.leaveOnClose,
    joinOnly: options.joinOnly,
    space: options.space,
    replicas: options.replicas,
    quotaBytes: options.quota,
    tuning: { data: { replaceAfterMs: options.replaceAfter } },
    diagnostics: {
      ...(loopback !== undefined && { loopback }),
      ...(readKey !== undefined && { readKey }),
    },
  });
  rememberRevocations(environment, init, node);
  return node;
}

/** Additional endpoints and limits of the node. */
interface EndpointFlags {
  readonly health: string | undefined;
  readonly metrics: string | undefined;
  readonly limits: object | undefined;
  /** Where it keeps the shared data, if it is a data node. */
  readonly data: "disk" | "memory" | undefined;
  readonly spaces: readonly string[] | undefined;
}

function announce(printer: Printer, node: CliNode, service: EndpointFlags): void {
  const { health, metrics, limits, data, spaces } = service;
  const { network, peer, addresses } = node;
  const name = node.nameOf(peer);
  const invite = addresses.length > 0 ? node.invite() : undefined;
  const facts = {
    event: "listening",
    network,
    name,
    peer,
    addresses: addresses.map(formatAddress),
    invite,
    ...service,
  };
  if (printer.format !== "table") return printer.item(facts, () => []);
  const limited = Object.entries(limits ?? {}).map(([what, most]) => `${what} ${most ?? "any"}`);
  const lines: Line[] = [
    [{ text: `network  ${network}` }],
    [{ text: `name     ${name}` }],
    [{ text: `peer     ${peer}` }],
    ...facts.addresses.map((address) => [{ text: `address  ${address}` }]),
    ...(data === undefined ? [] : [[{ text: `data     ${data}` }]]),
    ...(spaces === undefined ? [] : [[{ text: `space    ${spaces.join(", ")}` }]]),
    ...(health === undefined ? [] : [[{ text: `health   ${health}` }]]),
    ...(metrics === undefined ? [] : [[{ text: `metrics  ${metrics}` }]]),
    ...(limits === undefined ? [] : [[{ text: `limits   ${limited.join(", ")}` }]]),
  ];
  printer.lines(lines);
  // The invite is never truncated, because people copy it.
  printer.value(`invite   ${invite ?? "none: this node does not listen"}`);
}
