const reads = process.getBuiltinModule("node:diagnostics_channel").channel("mosaik:read");

/**
 * Publishes the number of bytes that were read from a socket or a disk, on the diagnostics channel `mosaik:read`.
 * `mosaik node` times its garbage collections by it. The library never forces one, since the process is not its own.
 */
export function countRead(bytes: number): void {
  reads.publish(bytes);
}
