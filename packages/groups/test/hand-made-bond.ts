import type { PeerId } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import type { GroupIdentity } from "../src/group-key.ts";
import { PeerHandshake } from "../src/peers/handshake.ts";
import type { MemberKind } from "../src/raft/membership.ts";
import { type BondMessage, type GroupLink, GroupProtocol } from "../src/wire.ts";

/** What has arrived over a link. */
export interface Talk {
  readonly said: BondMessage[];
  readonly data: number[];
  closed: string | undefined;
}

/** Records what arrives over a link. `heard` is called after each message, and without one when the link has closed. */
export function listen(link: GroupLink, heard: (message?: BondMessage) => void = () => {}): Talk {
  const talk: Talk = { said: [], data: [], closed: undefined };
  link.listen({
    message: (message) => {
      talk.said.push(message);
      heard(message);
    },
    data: (frames) => talk.data.push(frames.byteLength),
    closed: ({ name }) => {
      talk.closed = name;
      heard();
    },
  });
  return talk;
}

interface Insider {
  readonly identity: GroupIdentity;
  readonly machine: { readonly signature: string };
  readonly memberKind: MemberKind;
}

/** Makes a bond with the group's key, over which a test can send what it likes. It resolves also if that is refused. */
export async function bondByHand(
  context: ServiceContext,
  peer: PeerId,
  { identity, machine, memberKind }: Insider,
): Promise<{ readonly link: GroupLink; readonly talk: Talk }> {
  const link = await context.open(GroupProtocol, peer);
  const session = new PeerHandshake({
    role: "dialler",
    network: context.networkId,
    group: identity.id,
    announced: identity.announced,
    keys: identity.bondKeys,
    local: context.peer,
    remote: peer,
    nonce: context.random.bytes(32),
    incarnation: "bad",
    memberKind,
    signature: machine.signature,
    holdsState: false,
    latestVersion: 1,
    outlines: [],
  });
  const { promise, resolve } = Promise.withResolvers<void>();
  const talk = listen(link, (message) => {
    for (const reply of (message && session.receive(message).send) ?? []) link.send(reply);
    if (message === undefined || session.established) resolve();
  });
  for (const message of session.start().send ?? []) link.send(message);
  await promise;
  return { link, talk };
}
