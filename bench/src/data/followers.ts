import { setTimeout as sleep } from "node:timers/promises";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { FollowerCalls } from "./calls.ts";
import { joinNetwork, openTexts } from "./network.ts";

type Texts = Awaited<ReturnType<typeof openTexts>>;

/** A replica and a watcher of the same map. */
interface Pair {
  /** Whether the watcher has seen exactly this many writes, and the replica has reached the last of them. */
  hasSeen(writes: number): boolean;
  stop(): Promise<void>;
}

async function follow(map: Texts): Promise<Pair> {
  const stopping = new AbortController();
  const events = map.watch({ signal: stopping.signal });
  const replica = await map.replica();
  let seen = 0;
  let version = 0;
  const watching = (async () => {
    for await (const event of events) {
      if (event.kind === "changed") seen += event.changes.length;
      version = event.version;
    }
  })().catch((error: unknown) => {
    if (!stopping.signal.aborted) throw error;
  });
  return {
    hasSeen: (writes) => seen === writes && replica.version >= version,
    stop() {
      stopping.abort();
      replica.close();
      return watching;
    },
  };
}

const maps: Texts[] = [];
let pairs: Pair[] = [];

const answers: Answers<FollowerCalls> = {
  async open({ nodes, ...access }) {
    while (maps.length < nodes) maps.push(await openTexts(await joinNetwork(access)));
    return null;
  },
  async follow({ each }) {
    pairs = await Promise.all(
      maps.flatMap((map) => Array.from({ length: each }, () => follow(map))),
    );
    return null;
  },
  async finish({ writes }) {
    // If a follower has missed a write, the coordinator's timeout fails the case.
    while (!pairs.every((pair) => pair.hasSeen(writes))) await sleep(10);
    await Promise.all(pairs.splice(0).map((pair) => pair.stop()));
    return null;
  },
};

serveCalls<FollowerCalls>(async () => answers, ["follow"]);
