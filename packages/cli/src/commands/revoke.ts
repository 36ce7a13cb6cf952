import { issueRevocation } from "@mosaik/discovery/tickets";
import type { PeerId } from "@mosaik/primitives";
import { isId } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { readArgument } from "../config/input.ts";
import { type RevokeFlags, requireOption } from "../config/options.ts";
import { readSecretKey } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { type CliNode, type NodeSession, withNode } from "../network/join.ts";
import { findPeer, refuseShortId } from "../network/names.ts";
import { confirm } from "../output/confirm.ts";
import { peerLabel } from "../output/peer-label.ts";
import { Printer } from "../output/printer.ts";

/** Bans a peer from the network, or lifts the ban. */
export async function banPeer(
  environment: Environment,
  named: string,
  options: RevokeFlags,
): Promise<void> {
  await revoke(environment, options, async (session) => {
    const peer = isId(named)
      ? (named as PeerId) // checked
      : await findPeer(environment, options, session, named);
    const name = peerLabel(peer);
    refuseShortId(named, name);
    if (options.lift) return { of: { peer }, done: `${name} may join again` };
    await confirm(environment, options, `ban ${name} (${peer}) from the network?`);
    return { of: { peer }, done: `${name} is banned` };
  });
}

/** Revokes a ticket, or makes it valid again. */
export async function revokeTicket(
  environment: Environment,
  given: string,
  options: RevokeFlags,
): Promise<void> {
  const ticket = await readArgument(environment, given);
  if (!isId(ticket) && ticket.split(".").length !== 3) {
    throw new CliError("VERIFICATION_FAILED", "this is neither a ticket nor a ticket id", {
      hint: "decode it: mosaik tickets inspect TOKEN",
    });
  }
  const done = options.lift ? "the ticket is valid again" : "the ticket is revoked";
  await revoke(environment, options, async () => ({ of: { ticket }, done }));
}

type Revoked = { readonly peer: PeerId } | { readonly ticket: string };

async function revoke(
  environment: Environment,
  options: RevokeFlags,
  choose: (
    session: NodeSession<CliNode>,
  ) => Promise<{ readonly of: Revoked; readonly done: string }>,
): Promise<void> {
  const file = requireOption(options.authorityKey, "--authority-key");
  const secretKey = readSecretKey(environment, file);
  const authority = ed25519.identity(secretKey).peer;
  const withAuthority = {
    ...options,
    authority: [...new Set([...(options.authority ?? []), authority])],
  };
  await withNode(environment, withAuthority, async (session) => {
    const { of, done } = await choose(session);
    const { node } = session;
    const signed = issueRevocation({
      secretKey,
      network: node.network,
      lift: options.lift === true,
      ...(options.ttl !== undefined && { lifetimeMs: options.ttl }),
      ...of,
    });
    const answers = [...(await node.revoke(signed))];
    const obeying = answers.filter(([, obeys]) => obeys).map(([peer]) => peer);
    if (obeying.length === 0) {
      const message = "no connected node trusts this key, so nothing has changed";
      const hint = `start all nodes with --authority ${authority}, or \`authorities\``;
      throw new CliError("NOT_ALLOWED", message, { hint });
    }
    const others = answers.filter(([, obeys]) => !obeys).map(([peer]) => peer);
    const warning = others.length === 0 ? "" : `, but not at ${others.map(peerLabel).join(", ")}`;
    const facts = { ...of, lifted: options.lift === true, obeying, others, revocation: signed };
    new Printer(environment, options).one(facts, () => [[{ text: `${done}${warning}` }]]);
  });
}
