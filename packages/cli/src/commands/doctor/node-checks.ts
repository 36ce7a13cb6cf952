// Checks of the node that the environment and the config file describe. That node may be running,
// so the doctor never joins with its settings.

import { resolve } from "node:path";
import type { CommandUnknownOpts as Command } from "@commander-js/extra-typings";
import { isMosaikError } from "@mosaik/primitives";
import { optionsFromEnv } from "mosaik";
import { identityOptions, sharedSources } from "../../config/inheritance.ts";
import { type Sources, variableOf } from "../../config/sources.ts";
import { messageOf } from "../../errors.ts";
import type { CliNode, NodeSession } from "../../network/join.ts";
import { type Finding, failed, passed, warning } from "./finding.ts";
import { listenCheck } from "./local-checks.ts";

/** Checks that a node would accept its key, tickets, tags and addresses, and returns where it listens. */
export function checkNodeSettings(
  command: Command,
  sources: Sources,
  cwd: string,
): { readonly findings: readonly Finding[]; readonly listen: readonly string[] } {
  const findings: Finding[] = [];
  const listen: string[] = [];
  for (const option of command.options) {
    const name = option.name();
    const found = identityOptions.includes(name) ? sources.find(option, sharedSources) : undefined;
    if (found === undefined) continue;
    const text = name.endsWith("-file") ? resolve(cwd, `${found.value}`) : `${found.value}`;
    try {
      const read = optionsFromEnv({ network: "any" }, { [variableOf(option)]: text });
      listen.push(...(read.listen ?? []));
      findings.push(passed("settings", `a node can start with the --${name} in ${found.source}`));
    } catch (error) {
      findings.push(failed("settings", messageOf(error), `correct ${found.source}`));
    }
  }
  return { findings, listen };
}

/**
 * Checks that each of the node's ports is free, or is used by a node of this network.
 *
 * @param session - the doctor's own node, if it could join.
 */
export function portChecks(
  addresses: readonly string[],
  session?: NodeSession<CliNode>,
): Promise<Finding[]> {
  return Promise.all(
    addresses.map((address) => listenCheck(address, () => runningNodeCheck(address, session))),
  );
}

/** Explains why a port is in use. Returns `undefined` if no node of this network answers there. */
async function runningNodeCheck(
  address: string,
  session: NodeSession<CliNode> | undefined,
): Promise<Finding | undefined> {
  if (session === undefined) {
    const remedy = "if the node is not running, stop the process that uses its port";
    return warning("listen", `the port of ${address} is in use, perhaps by the node`, remedy);
  }
  const { node, deadline } = session;
  // An address that stands for all interfaces cannot be dialled.
  const local = address
    .replace(/\b0\.0\.0\.0\b/, "127.0.0.1")
    .replace("[::]", "[::1]")
    .replace("/::/", "/::1/");
  try {
    const peer = await node.connect(local, { signal: deadline });
    return passed("listen", `the node ${node.nameOf(peer)} listens on ${address}`);
  } catch (error) {
    if (!isMosaikError(error)) throw error;
    return undefined;
  }
}
