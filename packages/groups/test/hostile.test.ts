import type { PeerInfo } from "@mosaik/discovery";
import { encodeId } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { describe, expect, it } from "vitest";
import { bondLimits } from "../src/config.ts";
import { groupIdentity } from "../src/group-key.ts";
import { defineCustomMachine } from "../src/index.ts";
import { encodeFrame, type Frame } from "../src/peers/frames.ts";
import type { InstanceId } from "../src/raft/membership.ts";
import { noInstance } from "../src/raft/membership.ts";
import type { Message } from "../src/raft/messages.ts";
import { type BondMessage, type GroupLink, GroupProtocol } from "../src/wire.ts";
import {
  type Cluster,
  Counter,
  type CounterGroup,
  counterRules,
  inCluster,
  leaderOf,
  testKey,
} from "./cluster.ts";
import { bondByHand, listen } from "./hand-made-bond.ts";

const identity = groupIdentity({
  key: testKey(),
  name: Counter.name,
});
const insider = { identity, machine: Counter["~raw"] };
/** A browser tab observes by default, and an observer never starts a group. */
const asMember = { key: testKey(), participation: "normal" } as const;
const hello: BondMessage = {
  kind: "hello",
  announced: encodeId(identity.announced),
  nonce: new Uint8Array(32),
};

async function withStranger(
  test: (cluster: Cluster, context: ServiceContext, victim: CounterGroup) => Promise<void>,
): Promise<void> {
  await inCluster(async (cluster) => {
    const { members } = await cluster.group(2);
    const { context, discovery } = await cluster.manual();
    await discovery.when.discovered({ atLeast: 2 });
    await test(cluster, context, leaderOf(members));
    expect(await leaderOf(members).execute("add", 1)).toBe(1);
  });
}

const peerOfGroup = (group: CounterGroup) =>
  group.status.value.members.find(({ id }) => id === group.me)?.peer;

describe("a peer without the key", () => {
  it("learns only a nonce, is refused at its proof, and is banned after five of them", () =>
    withStranger(async (cluster, context, victim) => {
      const peer = peerOfGroup(victim);
      if (!peer) throw new Error("no member");
      for (let attempt = 0; attempt < bondLimits.failuresMax; attempt++) {
        const link = await context.open(GroupProtocol, peer);
        const talk = listen(link, (message) => {
          if (message?.kind === "challenge")
            link.send({ kind: "proof", proof: new Uint8Array(32) });
        });
        link.send(hello);
        await cluster.until(() => talk.closed !== undefined);
        expect(talk.closed).toBe("not-proven");
        expect(talk.said.map(({ kind }) => kind)).toEqual(["challenge"]);
        expect(talk.data).toEqual([]);
      }
      const link = await context.open(GroupProtocol, peer);
      const talk = listen(link);
      link.send(hello);
      await cluster.until(() => talk.closed !== undefined);
      expect(talk.closed).toBe("not-found");
      expect(talk.said).toEqual([]);
      expect(victim.status.value.bonds.length).toBe(1);
      expect(victim.status.value.alarms).toEqual([
        { peer: context.peer, kind: "peer", reason: "banned for ten minutes", count: 1 },
      ]);
    }));

  it(
    "is refused whatever its first message is, and disconnected if it sends none",
    { tags: "slow" },
    () =>
      withStranger(async (cluster, context, victim) => {
        const peer = peerOfGroup(victim);
        if (!peer) throw new Error("no member");
        const frame = encodeFrame({ kind: "leave", wish: "removed", instance: noInstance });
        const firsts: [string, (link: GroupLink) => void][] = [
          ["protocol-violation", (link) => link.send({ kind: "proof", proof: new Uint8Array(32) })],
          ["protocol-violation", (link) => link.send({ kind: "bonds", peers: [] })],
          ["protocol-violation", (link) => link.sendData(frame)],
          ["not-found", (link) => link.send({ ...hello, announced: new Uint8Array(32) })],
          ["timeout", () => {}],
          ["timeout", (link) => link.send(hello)],
          [
            "protocol-violation",
            (link) => {
              link.send(hello);
              link.sendData(frame);
            },
          ],
        ];
        for (const [reason, begin] of firsts) {
          const link = await context.open(GroupProtocol, peer);
          const talk = listen(link);
          begin(link);
          await cluster.until(() => talk.closed !== undefined, 10_000);
          expect(talk.closed).toBe(reason);
        }
      }),
  );
});

describe("a malicious member", () => {
  const raft = (message: Extract<Frame, { kind: "raft" }>["message"]): Frame => ({
    kind: "raft",
    message,
  });

  it("sends false messages, which do no harm and stop no member", () =>
    withStranger(async (cluster, context, victim) => {
      const peer = peerOfGroup(victim);
      if (!peer) throw new Error("no member");
      const { instance, term } = victim.status.value;
      const envelope = { instance: instance as InstanceId, term };
      const vote = { kind: "vote-reply", ...envelope, pre: false, granted: true } as const;
      const answer = { hintIndex: 0, hintTerm: 0 };
      const lies: Frame[] = [
        raft({ ...vote, term: term + 1, ballot: term + 1 }),
        raft({ kind: "append-reply", ...envelope, accepted: true, index: 2 ** 40, ...answer }),
        raft({ kind: "fetch", ...envelope, fromIndex: 0, toIndex: 2 ** 50 }),
        raft({
          kind: "bootstrap",
          ...envelope,
          step: "chosen",
          ballot: { number: 99, proposer: victim.me },
          genesis: { instance: "another" as InstanceId, term: 99, members: [] },
        }),
        { kind: "submitted", id: 1, index: 7, refusal: undefined },
        { kind: "read-answer", id: 1, index: 0, ok: true },
        {
          kind: "submit",
          id: 1,
          instance: envelope.instance,
          entries: [Uint8Array.of(1, 2, 3), new Uint8Array(0)],
        },
        {
          kind: "state-hash",
          position: 256,
          subject: "results",
          hash: 1,
          instance: envelope.instance,
        },
        ...[1, 5].map((ahead): Frame => {
          const configuration = { members: [] };
          const meta = { index: 2 ** 40, term: 1, configurationIndex: 1, configuration };
          const message = { kind: "snapshot", ...envelope, term: term + ahead, meta } as const;
          const sizes = { bytes: 100, chunks: 10, firstChunk: 0 };
          return { kind: "snapshot-offer", message, ...sizes, hashes: new Uint8Array(320) };
        }),
        { kind: "snapshot-chunk", index: 2 ** 40, term: 1, chunk: 0, bytes: new Uint8Array(10) },
        {
          kind: "snapshot-chunk",
          index: 2 ** 40,
          term: 1,
          chunk: 2 ** 31,
          bytes: new Uint8Array(10),
        },
        ...Array.from(
          { length: 100 },
          (): Frame => ({ kind: "snapshot-fetch", index: 1, term: 1, chunk: 2 ** 31 }),
        ),
        { kind: "snapshot-progress", index: 2 ** 40, term: 1, ok: true },
        { kind: "snapshot-progress", index: 2 ** 40, term: 1, ok: false },
        { kind: "snapshot-gone", index: 2 ** 40, term: 1 },
      ];
      const { link, talk } = await bondByHand(context, peer, { ...insider, memberKind: "data" });
      for (const lie of lies) link.sendData(encodeFrame(lie));
      await cluster.sleep(2_000);
      expect(talk.closed).toBeUndefined();
      expect(victim.status.value).toMatchObject({ state: "running", online: true, alarms: [] });
    }));

  it("loses its bond and raises an alarm with each protocol violation, and is banned after five", () =>
    withStranger(async (cluster, context, victim) => {
      const peer = peerOfGroup(victim);
      if (!peer) throw new Error("no member");
      const { instance, term, committed: commit } = victim.status.value;
      const envelope = { instance: instance as InstanceId, term };
      const round = { commit, round: 5 };
      const after = { prevIndex: 0, prevTerm: 0, commit, answered: true } as const;
      const entry = { index: 2, term: term + 9, kind: "command", data: new Uint8Array(0) } as const;
      const breaches: [string, Uint8Array][] = [
        ["another member leads this term", framed({ kind: "heartbeat", ...envelope, ...round })],
        [
          "a term is too far ahead",
          framed({ kind: "heartbeat", ...envelope, term: term + 2 ** 42, ...round }),
        ],
        [
          "a term is out of range",
          framed({ kind: "heartbeat", ...envelope, term: 2 ** 53 - 1, ...round }),
        ],
        [
          "terms of entries fall",
          framed({
            kind: "append",
            ...after,
            ...envelope,
            entries: [{ ...entry, configuration: undefined }],
          }),
        ],
        ["malformed frame", Uint8Array.of(0, 0, 0, 1, 0xff)],
      ];
      function framed(message: Extract<Frame, { kind: "raft" }>["message"]): Uint8Array {
        return encodeFrame(raft(message));
      }
      for (const [, bytes] of breaches) {
        const { link, talk } = await bondByHand(context, peer, { ...insider, memberKind: "data" });
        link.sendData(bytes);
        await cluster.until(() => talk.closed !== undefined);
        expect(talk.closed).toBe("protocol-violation");
        expect(victim.status.value).toMatchObject({ state: "running", online: true, term });
      }
      const reasons = [...breaches.map(([reason]) => reason), "banned for ten minutes"];
      expect(victim.status.value.alarms).toEqual(
        reasons.map((reason) => ({ peer: context.peer, kind: "peer", reason, count: 1 })),
      );
      const { talk } = await bondByHand(context, peer, { ...insider, memberKind: "data" });
      expect(talk.closed).toBe("not-found");
    }));
});

describe("a peer that may only read", () => {
  const readOnly = async (cluster: Cluster) => {
    const node = await cluster.node();
    const machine = defineCustomMachine("counter", {
      ...counterRules,
      allow: { write: ({ peer }: PeerInfo) => peer === node.peer },
    });
    const group = await node.groups.join(machine, asMember);
    await group.execute("add", 3);
    const { context } = await cluster.manual();
    await node.discovery.when.discovered({ atLeast: 1 });
    await cluster.sleep(2_000); // until the leader has nothing of its own to append
    const { instance, term, lastPosition } = group.status.value;
    const envelope = { instance: instance as InstanceId, term: term + 1 };
    const send = async (message: Message): Promise<string | undefined> => {
      const bond = await bondByHand(context, node.peer, { ...insider, memberKind: "observer" });
      bond.link.sendData(encodeFrame({ kind: "raft", message }));
      await cluster.sleep(500);
      return bond.talk.closed;
    };
    return { machine, group, envelope, term, lastPosition, send };
  };

  it("cannot append to the log, or start an election", () =>
    inCluster(async (cluster) => {
      const { group, envelope, term, lastPosition, send } = await readOnly(cluster);
      const index = lastPosition + 1;
      const entries = [
        {
          index,
          term: term + 1,
          kind: "command",
          data: Uint8Array.of(1),
          configuration: undefined,
        },
      ] as const;
      const previous = { prevIndex: lastPosition, prevTerm: term };
      const messages: Message[] = [
        { kind: "append", ...envelope, ...previous, entries, commit: index, answered: true },
        {
          kind: "vote-request",
          ...envelope,
          pre: false,
          forced: true,
          lastIndex: lastPosition,
          lastTerm: term,
        },
      ];
      for (const message of messages) expect(await send(message)).toBe("not-allowed");
      expect(group.status.value).toMatchObject({ role: "leader", term, lastPosition });
    }));

  it("is told at once that it may not write", () =>
    inCluster(async (cluster) => {
      const { machine } = await readOnly(cluster);
      const { groups } = await cluster.node();
      const copy = await groups.join(machine, { key: testKey(), participation: "observer" });
      await expect(copy.execute("add", 1)).rejects.toMatchObject({ code: "NOT_ALLOWED" });
      expect((await copy.query("total", undefined, { consistency: "strong" })).value).toBe(3);
    }));

  it("is not believed when it claims to know another instance of the group", () =>
    inCluster(async (cluster) => {
      const { group, envelope, send } = await readOnly(cluster);
      const closed = await send({
        kind: "hello",
        instance: "another" as InstanceId,
        term: 1,
        memberKind: "data",
        founded: true,
        answer: false,
        isVolatile: true,
        founders: 1,
        founderNames: "",
        founder: 0,
        mayBootstrap: false,
        isLed: true,
        voting: true,
        isCopy: false,
        isReplaced: false,
        lastIndex: 99,
        lastTerm: 1,
      });
      expect(closed).toBeUndefined();
      expect(group.status.value).toMatchObject({ instance: envelope.instance, conflicts: [] });
    }));
});

describe("a peer that announces a group without being a member", () => {
  it("does not keep it from starting if the rule refuses the peer, even if the peer never answers", () =>
    inCluster(async (cluster) => {
      const { peer: stranger, discovery } = await cluster.manual();
      discovery.offer("group.member", identity.announced);
      const node = await cluster.node();
      await node.discovery.when.discovered({ atLeast: 1 });
      const allow = async ({ peer }: PeerInfo, now: number) =>
        peer !== stranger && { until: new Date(now + 3_600_000) };
      const group = await node.groups.join(Counter, { ...asMember, allow });
      await cluster.until(() => group.status.value.online, 10_000);
    }));

  it("is named while it holds up a group without a rule, which starts once the offer is gone", () =>
    inCluster(async (cluster) => {
      const { peer: stranger, discovery } = await cluster.manual();
      const offer = discovery.offer("group.member", identity.announced);
      const node = await cluster.node();
      await node.discovery.when.discovered({ atLeast: 1 });
      const group = await node.groups.join(Counter, asMember);
      await cluster.until(() => group.status.value.reason?.includes(stranger) === true, 10_000);
      offer[Symbol.dispose]();
      await cluster.until(() => group.status.value.online, 10_000);
    }));

  it("does not keep it from starting once it has answered that it is not in the group", () =>
    inCluster(async (cluster) => {
      const stranger = await cluster.node();
      stranger.discovery.offer("group.member", identity.announced);
      const node = await cluster.node();
      await node.discovery.when.discovered({ atLeast: 1 });
      const group = await node.groups.join(Counter, asMember);
      await cluster.until(() => group.status.value.online, 10_000);
    }));
});
