import { setImmediate as setRealImmediate } from "node:timers";
import { isIgnoredRejection, noteUnhandled } from "../async/rejections.ts";

/** Marks the listener of every copy of this module. One of them serves all. */
const ownMark = Symbol.for("mosaik.rejectionListener");
Object.assign(onRejection, { [ownMark]: true });

/** Keeps the ignored rejections from ending the process. */
export function filterRejections(): void {
  // With any listener, Node leaves all rejections to that listener.
  if (process.listenerCount("unhandledRejection") === 0)
    process.on("unhandledRejection", onRejection);
}

/** Makes sure that we hear of the unhandled rejections of this turn, even if the application has a listener too. */
export function listenForOneTurn(): void {
  if (process.listeners("unhandledRejection").some((listener) => ownMark in listener)) return;
  process.on("unhandledRejection", onRejection);
  // The other listener may in turn leave all rejections to ours, as that of Vitest does.
  setRealImmediate(() => {
    process.off("unhandledRejection", onRejection);
    filterRejections();
  });
}

function onRejection(reason: unknown): void {
  noteUnhandled(reason);
  if (isIgnoredRejection(reason) || process.listenerCount("unhandledRejection") > 1) return;
  // Node reports rejections in batches. An ignored rejection later in this batch must not be blamed instead.
  queueMicrotask(() => {
    // Without this listener, Node treats the rejection as its command line says.
    process.off("unhandledRejection", onRejection);
    void Promise.reject(reason);
    setImmediate(filterRejections); // in case the process lives on
  });
}
