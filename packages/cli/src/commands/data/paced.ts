import { isMosaikError } from "@mosaik/primitives";
import { pause } from "../../output/repeat.ts";

/** How long to wait before repeating a request that a node was too busy for, in milliseconds. */
const busyPauseMs = 100;

/**
 * Sends one request of a long series to a node's diagnostics. A node limits the time that it spends
 * on diagnostics and refuses further requests without running them, so a refused request is
 * repeated until `deadline` aborts.
 */
export async function paced<Result>(
  deadline: AbortSignal,
  request: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await request(deadline);
    } catch (error) {
      if (!isMosaikError(error, "OVERLOADED")) throw error;
    }
    await pause(busyPauseMs, deadline);
    deadline.throwIfAborted();
  }
}

/** Reads a section page by page. `read` gets the `next` of the page before, and `--timeout` applies to each page. */
export async function* pagesOf<Page extends { readonly next?: string | undefined }>(
  session: { readonly deadline: AbortSignal },
  read: (start: string, signal: AbortSignal) => Promise<Page>,
): AsyncGenerator<Page> {
  for (let start = ""; ; ) {
    const page = await paced(session.deadline, (signal) => read(start, signal));
    yield page;
    if (page.next === undefined) return;
    start = page.next;
  }
}
