// execa and many other libraries clean up through the package signal-exit. Its listeners do nothing while a signal has
// another listener, so they do not take charge of that signal.

/** What the copies of one major version of signal-exit share. */
interface Emitter {
  /** How many listeners they have for each signal. */
  readonly count: number;
  /** Runs the hooks, unless they have run before. Since version 4.1, it returns true if one of them has. */
  emit(event: "exit", code: null, signal: NodeJS.Signals): unknown;
}

function emitterOfVersion4(): Emitter | undefined {
  return Reflect.get(globalThis, Symbol.for("signal-exit emitter"));
}

/** How many listeners signal-exit has for each signal. Its versions 4 and 3 publish this count for their other copies. */
export function exitHookCount(): number {
  const emitters: (Emitter | undefined)[] = [
    emitterOfVersion4(),
    Reflect.get(process, "__signal_exit_emitter__"),
  ];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}

/**
 * Keeps signal-exit from ending the process during the signal that is being emitted. A listener of `process.once()` is
 * gone by the time that signal-exit looks for it, so another one stands in.
 */
export function holdExitHooksBack(signal: NodeJS.Signals): void {
  if (exitHookCount() === 0) return;
  const standIn = (): void => {};
  process.on(signal, standIn);
  process.nextTick(() => process.off(signal, standIn));
}

/** Runs the hooks of signal-exit 4. Returns true if one of them has returned true, and so will end the process itself. */
export function offerExitToHooks(signal: NodeJS.Signals): boolean {
  return emitterOfVersion4()?.emit("exit", null, signal) === true;
}

/** Runs the remaining hooks of signal-exit, if only its listeners are left. The last of them may end the process by the signal. */
export function runExitHooks(signal: NodeJS.Signals): void {
  // Version 3 acts only once version 4 has removed its listener, so that can take several rounds.
  for (let rounds = exitHookCount(); rounds > 0; rounds--) {
    if (process.listenerCount(signal) === exitHookCount()) process.emit(signal, signal);
  }
}
