import { DismissAction } from "@mosaik/discovery/internal";
import { isTool } from "@mosaik/primitives/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectToWrite, trustedFirst } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { findPeer, refuseShortId } from "../../network/names.ts";
import { confirm } from "../../output/confirm.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { Printer } from "../../output/printer.ts";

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
    // Only the node that is told keeps the dismissal, so that node must not be a tool, which will leave.
    const staying = [...peers.values()].filter(({ tags }) => !isTool(tags)).map((one) => one.peer);
    for (const other of trustedFirst(session.node, staying)) {
      await using client = await inspectToWrite(environment, options, session, other);
      const { dismissed } = await client.act(DismissAction, { peer }, { signal: session.deadline });
      if (!dismissed) continue; // it joined later
      return printer.one({ peer, name }, () => [
        [{ text: `${name} is no longer reported as a problem` }],
      ]);
    }
    throw new CliError("NOT_FOUND", `no node remembers ${name}`, { hint: "mosaik peers ls" });
  });
}
