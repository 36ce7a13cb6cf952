// The leadership of a group moves from one release to the other and back, while callers of both releases follow it.
// Each leader serves a function and seals blocks. Every call must succeed, and no block may follow a later leader's.
import { deepStrictEqual, ok, strictEqual } from "node:assert";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  defineFunction,
  defineMachine,
  type Group,
  GroupKey,
  isMosaikError,
  type PeerId,
} from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Actor, Cast, Stage } from "../stage.ts";

const Chain = defineMachine("chain", {
  initial: () => ({ tokens: [] as number[] }),
  apply: { seal: ({ tokens }, token: number) => tokens.push(token), ping: () => {} },
  query: { tokens: ({ tokens }) => tokens },
});

/** It answers with the token of the leader that serves it. */
const Submit = defineFunction("submit", { input: z.void(), output: z.number(), idempotent: true });

export function title({ one, other }: Cast): string {
  return `a leader of ${one.name} and two members of ${other.name} take turns, with callers of both releases`;
}

export async function play(stage: Stage, { one, other, earlier }: Cast): Promise<void> {
  const startMember = (release: Cast["one"], name: string) =>
    stage.start(release, { dir: join(stage.folder, name), data: false });
  const first = await startMember(one, "first");
  const second = await startMember(other, "second");
  const third = await startMember(other, "third");
  const callers = [await stage.start(one), await stage.start(other)];
  await Promise.all([first, second, third].map((member) => member.run(joinAndLead)));
  for (const caller of callers) await caller.run(startCalling);
  const peers = new Map<Actor, PeerId>();
  for (const member of [first, second, third]) peers.set(member, await member.run(ownPeer));

  const untilCallersReach = async (token: number): Promise<void> => {
    for (const caller of callers) await caller.run(untilAnsweredBy, token);
  };
  /** Lets one member ask that another leads, and returns the token of the new leader. */
  const transfer = async (asker: Actor, target: Actor, ask = transferTo): Promise<number> => {
    await asker.run(ask, peers.get(target) as PeerId); // every member is listed
    const token = await target.run(untilLeading);
    await untilCallersReach(token);
    return token;
  };

  await transfer(second, first);
  await transfer(first, second);
  await transfer(third, first);

  // This pause outlasts an election timeout, but no connection. The leader and the asker have different releases.
  await second.run(freeze, 2_500);
  await transfer(third, second, transferAtOnce);
  const frozenToken = await transfer(third, first);

  // Only the other release can take over from a paused leader, and then from a leader that closes.
  const frozen = first.run(freeze, 6_000);
  await untilCallersReach(frozenToken + 1);
  await frozen;
  // COMPAT(9b0124bb5): the request can get lost if both the asker and the leader have that release.
  if (other === earlier) await first.run(untilCaughtUp);
  const lastToken = await transfer(second, first, transferAtOnce);
  await first.stop("close");
  await untilCallersReach(lastToken + 1);

  for (const caller of callers) deepStrictEqual(await caller.run(stopCalling), [], "failed calls");
  const tokens = await second.run(readTokens);
  ok(new Set(tokens).size >= 8, `only the leaders ${[...new Set(tokens)]} have sealed blocks`);
  const late = tokens.findIndex((token, at) => token < (tokens[at - 1] ?? 0));
  strictEqual(late, -1, `a block of the term ${tokens[late]} follows one of ${tokens[late - 1]}`);
}

let chain: Group<typeof Chain>;
/** The token of this member's run, while it has one that need not stop. */
let leading: number | undefined;

export async function joinAndLead({ node, signal }: ProgramContext): Promise<void> {
  chain = await node.groups.join(Chain, { key: GroupKey.of(new Uint8Array(16)), founders: 3 });
  void chain.lead(async ({ signal, token }) => {
    leading = token;
    signal.addEventListener("abort", () => (leading = undefined));
    const seal = () => chain.execute("seal", token);
    await seal();
    node.functions.serve(Submit, () => sleep(20, token));
    for (; ; await sleep(100, undefined, { signal })) await seal();
  });
  await chain.when.settled({ signal });
}

export function ownPeer({ node }: ProgramContext): PeerId {
  return node.peer;
}

export async function transferTo({ signal }: ProgramContext, peer: PeerId): Promise<void> {
  await chain.when.settled({ signal });
  await chain.transferLeadership(peer, { signal });
}

/** After a long pause the target has lost its connections, and the call is rightly refused until it is back. */
export async function transferAtOnce({ signal }: ProgramContext, peer: PeerId): Promise<void> {
  for (; ; await sleep(20, undefined, { signal })) {
    try {
      return await chain.transferLeadership(peer, { signal });
    } catch (error) {
      if (!isMosaikError(error, "UNAVAILABLE")) throw error;
    }
  }
}

export async function untilLeading({ signal }: ProgramContext): Promise<number> {
  while (leading === undefined) await sleep(20, undefined, { signal });
  return leading;
}

/** A member that has just woken up may still lose its connections. Its own command shows that it has rejoined. */
export async function untilCaughtUp({ signal }: ProgramContext): Promise<void> {
  await chain.when.isFollower({ signal });
  await chain.execute("ping", undefined, { signal });
  await chain.when.settled({ signal });
}

export function freeze(_: ProgramContext, ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

export async function readTokens(): Promise<number[]> {
  return (await chain.query("tokens", undefined, { consistency: "strong" })).value;
}

const calls = { pending: new Set<Promise<void>>(), failures: [] as string[], highestToken: 0 };
let pacer: NodeJS.Timeout;

export function startCalling({ node }: ProgramContext): void {
  const call = async (): Promise<void> => {
    try {
      const token = await node.functions.call(Submit, undefined, { timeoutMs: 30_000 });
      calls.highestToken = Math.max(calls.highestToken, token);
    } catch (error) {
      calls.failures.push(String(error));
    }
  };
  pacer = setInterval(() => {
    const pending = call().finally(() => calls.pending.delete(pending));
    calls.pending.add(pending);
  }, 50);
}

/** Returns once a leader with at least this token has answered. */
export async function untilAnsweredBy({ signal }: ProgramContext, token: number): Promise<void> {
  while (calls.highestToken < token) await sleep(20, undefined, { signal });
}

/** Waits for the calls that are under way, and returns the errors of all that have failed. */
export async function stopCalling(): Promise<string[]> {
  clearInterval(pacer);
  await Promise.all(calls.pending);
  return calls.failures;
}
