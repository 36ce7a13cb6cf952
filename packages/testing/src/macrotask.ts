/**
 * Runs a function in its own turn of the event loop. All pending microtasks run first, including
 * the microtasks of the previous such function.
 */
export const macrotask: (run: () => void) => void = byImmediate() ?? byScheduler() ?? byMessage();

/** The `setImmediate` of Node.js is taken once, so that virtual time goes on while a test runner fakes the timers. */
function byImmediate(): ((run: () => void) => void) | undefined {
  const current = globalThis.process?.getBuiltinModule?.("node:timers").setImmediate;
  if (current === undefined) return undefined;
  // Fake timers that were installed before this module was loaded keep the original on their clock.
  const real: typeof current = Reflect.get(current, "clock")?._setImmediate ?? current;
  return (run) => void real(run);
}

/** Uses the Prioritized Task Scheduling API, which in Chromium costs half as much as messages. */
function byScheduler(): ((run: () => void) => void) | undefined {
  const { scheduler } = globalThis as { readonly scheduler?: Scheduler };
  return scheduler && ((run) => void scheduler.postTask(run));
}

/** The part of the API that is used here: Safari does not have it. */
interface Scheduler {
  postTask(run: () => void): Promise<void>;
}

function byMessage(): (run: () => void) => void {
  const channel = new MessageChannel();
  const waiting: (() => void)[] = [];
  channel.port1.onmessage = () => waiting.shift()?.();
  return (run) => {
    waiting.push(run);
    channel.port2.postMessage(null);
  };
}
