import { isMosaikError, superjsonCodec } from "@mosaik/primitives";
import { backoffMs, encodeUtf8, sleep } from "@mosaik/primitives/internal";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import type { FeedMessage, FeedRequest } from "../../../../packages/cli/src/inspector/wire.ts";
import { failureOf, lastRefusal, post } from "./server.ts";

/** The delays between attempts to reach the server. */
const reconnect = { firstMs: 250, longestMs: 3_000 };
/** The seconds without a word after which the server counts as lost. It sends five updates a second. */
const silentSecondsMax = 5;

const noAnswer: Trouble = {
  isRefusal: false,
  advice:
    "The page keeps trying to connect. If its server has ended, run mosaik inspect, and open the new URL. A proxy in between must not buffer responses.",
};

/** Why a feed has failed. */
export interface Trouble {
  readonly advice: string;
  /** True if the server has answered, and does not let this user in. */
  readonly isRefusal: boolean;
}

/** The page's side of the feed. */
export interface FeedListener {
  /** Returns what the page already knows. */
  known(): FeedRequest;
  /** Takes one whole update. Its last message is `reach`. */
  hear(update: readonly FeedMessage[]): void;
  /** Called with advice for the user each time that the server cannot be reached, or refuses the page. */
  lose(trouble: Trouble): void;
}

/**
 * Follows what the server knows about the nodes, for as long as the page is open. The server ends
 * each feed after a few seconds, and the page then asks for the next one. A hidden tab has no feed,
 * because a browser opens only six connections to a host for all of its tabs.
 */
export async function followFeed(listener: FeedListener): Promise<never> {
  for (let failures = 0; ; ) {
    while (document.hidden) {
      await new Promise((shown) =>
        document.addEventListener("visibilitychange", shown, { once: true }),
      );
    }
    const trouble = await readFeed(listener);
    failures = trouble === undefined ? 0 : failures + 1;
    if (trouble === undefined) continue;
    // One broken connection is no news, because the next request may well reach another instance.
    if (failures > 1 || trouble.isRefusal) listener.lose(trouble);
    await sleep(systemClock, backoffMs(reconnect, failures, systemRandom));
  }
}

/** Reads one feed to its end. Returns advice for the user if it has failed. */
async function readFeed(listener: FeedListener): Promise<Trouble | undefined> {
  const stop = new AbortController();
  const { signal } = stop;
  // Ticks are counted instead of time, so that a tab that was frozen does not blame the server.
  let silentSeconds = 0;
  const watchdog = setInterval(() => {
    if (++silentSeconds > silentSecondsMax) stop.abort();
  }, 1_000);
  let wasHidden = false;
  const leave = (): void => {
    wasHidden = true;
    stop.abort();
  };
  document.addEventListener("visibilitychange", leave, { signal });
  // The server asks who the user is only when a feed begins, so a call learns of a logout sooner.
  const earlierRefusal = lastRefusal.peek();
  const unsubscribe = lastRefusal.subscribe((refusal) => {
    if (refusal !== earlierRefusal) stop.abort(refusal);
  });
  try {
    const response = await post("feed", listener.known(), signal);
    if (!response.ok || response.body === null) throw await failureOf(response, "UNAVAILABLE");
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    let update: FeedMessage[] = [];
    let hasHeard = false;
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      silentSeconds = 0;
      const lines = (rest + part.value).split("\n");
      rest = lines.pop() ?? "";
      for (const message of lines.flatMap(parseLine)) {
        update.push(message);
        if (message.kind !== "reach") continue;
        listener.hear(update);
        update = [];
        hasHeard = true;
      }
    }
    return hasHeard ? undefined : noAnswer; // It may have been a login page, which must not be asked for in a loop.
  } catch (thrown) {
    if (wasHidden) return undefined;
    const error: unknown = signal.aborted ? signal.reason : thrown;
    if (!isMosaikError(error) || error.code === "UNAVAILABLE") return noAnswer;
    return { advice: error.message, isRefusal: error.code === "NOT_ALLOWED" };
  } finally {
    clearInterval(watchdog);
    unsubscribe();
    stop.abort();
  }
}

function parseLine(line: string): FeedMessage[] {
  if (!line.startsWith("data: ")) return [];
  const decoded = superjsonCodec.decode(encodeUtf8(line.slice("data: ".length)));
  return decoded.ok ? [decoded.value as FeedMessage] : []; // The server and the page are one release.
}
