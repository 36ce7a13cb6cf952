import { connectFloor, type FloorAddress } from "../../floor.ts";
import { type Mail, notCompared, onlyEvents, type Store } from "../calls.ts";

/** The floor, with values as JSON. It has no keys, so a read sends the value that it expects. */
export async function openFloor(leader: FloorAddress, follower?: FloorAddress): Promise<Store> {
  const ask = await connectFloor(leader);
  const askFollower = follower && (await connectFloor(follower));
  const write = (mail: Mail) => ask("write", JSON.stringify(mail));
  let stored = "null";
  return {
    ...onlyEvents,
    set: (_, mail) => write(mail),
    add: write,
    async setMany(entries) {
      stored = JSON.stringify(entries[0]?.[1]);
    },
    async get() {
      // A linearizable read must hear from a majority, which it can ask at the same time.
      const [text] = await Promise.all([ask("read", stored), askFollower?.("read", "")]);
      return JSON.parse(text);
    },
    work: notCompared,
    unfinishedJobs: notCompared,
  };
}
