import { DismissAction } from "@mosaik/discovery/internal";
import { listOf } from "mosaik/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectablePeers, inspectNodes, notAnOperator, readKeyOf } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { findPeer, refuseShortId } from "../../network/names.ts";
import { confirm } from "../../output/confirm.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";

/** Declares that a peer which disappeared is gone for good. */
export async function dismissPeer(
  environment: Environment,
  text: string,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const peer = await findPeer(environment, options, session, text);
    const { peers } = session.node.discovery.catalog.value;
    const name = peerLabel(peer);
    refuseShortId(text, name);
    if (peers.has(peer)) {
      const message = `${name} is still in the network: only a peer that disappeared can be dismissed`;
      throw new CliError("USAGE", message, {
        hint: "stop its process, or wait until it counts as missing",
      });
    }
    await confirm(environment, options, `is ${name} gone for good?`);
    // A node keeps a dismissal only until it restarts, so every node that still remembers the peer needs it.
    const results = await inspectNodes<boolean>(
      session.node,
      inspectablePeers(session.node),
      {
        readKey: await readKeyOf(environment, options),
        signal: session.deadline,
        clock: session.clock,
        isNeeded: (_, answers) => !answers.includes(true),
      },
      async (client, signal) => {
        if (!client.mayAct) throw notAnOperator(options, `the node ${peerLabel(client.peer)}`);
        return (await client.act(DismissAction, { peer }, { signal })).dismissed;
      },
    );
    const failed = [...results].flatMap(([other, one]) => (one.ok ? [] : { other, ...one }));
    if (![...results.values()].some((one) => one.ok && one.value)) {
      if (failed[0] !== undefined) throw failed[0].error;
      throw new CliError("NOT_FOUND", `no node remembers ${name}`, { hint: "mosaik peers ls" });
    }
    if (failed.length > 0) {
      const untold = listOf(failed.map(({ other }) => peerLabel(other)).sort());
      const warning = `warning: ${untold} could not be told, so ${name} may be reported again when the other nodes have restarted`;
      notice(environment, options, warning);
    }
    printer.one({ peer, name }, () => [[{ text: `${name} is no longer reported as a problem` }]]);
  });
}
