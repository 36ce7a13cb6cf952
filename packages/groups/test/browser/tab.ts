import { indexedDbStorage } from "@mosaik/groups/browser";
import { isMosaikError } from "@mosaik/primitives";
import type { GroupLog } from "../../src/storage/port.ts";
import { batchOf, entriesOf, groupOf, nodeOf } from "../storage/log-fixture.ts";

let log: GroupLog | undefined;
let acknowledged = 0;

/** Opens a log in this tab. Resolves with `opened` or with the failure. */
export async function open(name: string): Promise<string> {
  try {
    const freshIncarnation = crypto.randomUUID();
    log = await indexedDbStorage({ name }).open({
      group: groupOf("a"),
      peer: nodeOf("a"),
      freshIncarnation,
    });
    return "opened";
  } catch (cause) {
    return isMosaikError(cause) ? (cause.detail ?? cause.code) : String(cause);
  }
}

/** Starts to append without end, with several batches in flight. */
export function keepAppending(): void {
  void (async () => {
    for (let at = 1; ; at += 4) {
      const batches = [0, 1, 2, 3].map((more) => batchOf({ entries: entriesOf(at + more, 1) }));
      const writing = batches.map(async (batch) => {
        await log?.append(batch);
        acknowledged++;
      });
      await Promise.all(writing);
    }
  })();
}

/** Waits until a number of batches are acknowledged, and resolves with the current number. */
export async function appended(count: number): Promise<number> {
  while (acknowledged < count) await new Promise((resolve) => setTimeout(resolve, 1));
  return acknowledged;
}
