const ignored = new WeakSet<object>();

/** Keeps the rejections with a reason from ending the process. */
export function ignoreRejections(reason: object): void {
  ignored.add(reason);
  // With any listener, Node leaves all rejections to that listener.
  if (process.listenerCount("unhandledRejection") === 0)
    process.on("unhandledRejection", onRejection);
}

function onRejection(reason: unknown): void {
  if (ignored.has(Object(reason))) return;
  process.off("unhandledRejection", onRejection);
  // Without this listener, Node treats the rejection as its command line says.
  if (process.listenerCount("unhandledRejection") === 0) void Promise.reject(reason);
}
