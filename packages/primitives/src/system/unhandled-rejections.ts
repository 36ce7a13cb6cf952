import { isIgnoredRejection } from "../async/rejections.ts";

/** Keeps the ignored rejections from ending the process. */
export function filterRejections(): void {
  // With any listener, Node leaves all rejections to that listener.
  if (process.listenerCount("unhandledRejection") === 0)
    process.on("unhandledRejection", onRejection);
}

function onRejection(reason: unknown): void {
  if (isIgnoredRejection(reason) || process.listenerCount("unhandledRejection") > 1) return;
  // Node reports rejections in batches. An ignored rejection later in this batch must not be blamed instead.
  queueMicrotask(() => {
    // Without this listener, Node treats the rejection as its command line says.
    process.off("unhandledRejection", onRejection);
    void Promise.reject(reason);
    setImmediate(filterRejections); // in case the process lives on
  });
}
