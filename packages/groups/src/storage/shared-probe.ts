/**
 * Lets the members whose logs are on one disk rely on each other's probes.
 *
 * Only successes are shared, and no member is in charge. A member that hears of no success probes its own files, so a
 * neighbour that has closed or is broken can neither hide a hanging disk from it nor raise its alarm.
 *
 * A group that has a `storage` of its own, or whose folder is a link or a mount point of another device, is probed
 * separately.
 */
export class SharedProbe {
  /** When the latest probe began that is worth waiting for, on the monotonic clock. */
  startedAtMs = Number.NEGATIVE_INFINITY;
  readonly #listeners = new Set<() => void>();

  onSuccess(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => this.#listeners.delete(listener) };
  }

  /** Tells all members that the disk has just finished a probe in good time. */
  succeeded(): void {
    for (const listener of this.#listeners) listener();
  }
}
