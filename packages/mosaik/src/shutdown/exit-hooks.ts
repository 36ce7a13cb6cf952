// execa and many other libraries clean up through the package signal-exit. Its listeners do nothing while a signal has
// another listener, so they do not take charge of that signal.

/** How many listeners signal-exit has for each signal. Its versions 4 and 3 publish this count for their other copies. */
export function exitHookCount(): number {
  const emitters: ({ readonly count?: number } | undefined)[] = [
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
    Reflect.get(process, "__signal_exit_emitter__"),
  ];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}

/** Runs the hooks of signal-exit, if only its listeners are left. The last of them may end the process by the signal. */
export function runExitHooks(signal: NodeJS.Signals): void {
  // Version 3 acts only once version 4 has removed its listener, so that can take several rounds.
  for (let rounds = exitHookCount(); rounds > 0; rounds--) {
    if (process.listenerCount(signal) === exitHookCount()) process.emit(signal, signal);
  }
}
