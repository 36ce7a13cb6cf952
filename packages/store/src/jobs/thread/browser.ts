// The browser version of `#threads`.
import type { StartThread } from "./thread-port.ts";

/** @throws TypeError always. */
export const startThread: StartThread = () => {
  throw new TypeError("worker threads are not supported in browsers: pass a function to work()");
};
