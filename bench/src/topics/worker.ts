import type { Answers } from "../processes/calls.ts";
import { cpuUs, nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls, Load, Published, Share, TopicSide } from "./calls.ts";
import { Tally } from "./tally.ts";

/** Messages between two looks at the clock. */
const lookEvery = 64;

let side: TopicSide | undefined;
let share: Share = { subjects: 0, subscribers: 1, index: 0 };
let subjectsOfRun = 0;
let tally = new Tally();

function opened(): TopicSide {
  if (side === undefined) throw new Error("the side is not open");
  return side;
}

/** Made anew for each message, as an application would make it from an id. */
function subjectOf(number: number): string {
  return `room.${number}`;
}

/** Checks that each message of this subscriber comes once, in order, and to the right subscription. */
function received(place: number, number: number): void {
  const expected = tally.count * share.subscribers + share.index;
  const subject = place * share.subscribers + share.index;
  if (number !== expected || number % subjectsOfRun !== subject) {
    tally.fail(new Error(`message ${number} came on subject ${subject} in place of ${expected}`));
  }
  tally.add();
}

async function load(
  to: TopicSide,
  { ms, subjects, countMax = Number.POSITIVE_INFINITY }: Load,
): Promise<Published> {
  const startUs = nowUs();
  const endUs = startUs + ms * 1e3;
  let messages = 0;
  for (; messages < countMax && (messages % lookEvery !== 0 || nowUs() < endUs); messages++) {
    const waits = to.publish(subjectOf(messages % subjects), messages);
    if (waits !== undefined) await waits;
  }
  await to.flush();
  return { messages, startUs };
}

const answers: Answers<Calls> = {
  open: async (place) => {
    const open = {
      ours: async () => (await import("./sides/ours.ts")).openOurs(place),
      nats: async () => (await import("./sides/nats.ts")).openNats(place),
      redis: async () => (await import("./sides/redis.ts")).openRedis(place),
    }[place.side];
    side = await open();
    return side.address;
  },
  subscribe: async (asked) => {
    share = asked;
    const { subjects, subscribers, index, iterates = false } = asked;
    const own = Array.from({ length: subjects / subscribers }, (_, place) =>
      subjectOf(place * subscribers + index),
    );
    await opened().subscribe(own, { received, failed: (error) => tally.fail(error) }, iterates);
    return null;
  },
  expect: async ({ subjects }) => {
    subjectsOfRun = subjects;
    tally = new Tally();
    return null;
  },
  load: (asked) => load(opened(), asked),
  arrived: ({ messages }) => tally.complete(messages / share.subscribers),
  cpuUs: async () => cpuUs(),
  memory: async () => {
    if (globalThis.gc === undefined) throw new Error("the process needs --expose-gc");
    globalThis.gc();
    const { heapUsed, external, rss } = process.memoryUsage();
    return { used: heapUsed + external, resident: rss };
  },
};

serveCalls<Calls>(async () => answers, ["expect", "load"]);
