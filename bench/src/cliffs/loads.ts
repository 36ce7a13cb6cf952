// What the loads have in common.

/** The numbers from 0 to `count - 1`. */
export function range(count: number): number[] {
  return Array.from({ length: count }, (_, number) => number);
}

/** The CPU time of this process so far, in microseconds. */
export function ownCpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Makes `count` calls, one at a time in each lane. */
export async function inLanes(
  count: number,
  lanes: number,
  call: (number: number, lane: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const loop = async (lane: number): Promise<void> => {
    while (next < count) await call(next++, lane);
  };
  await Promise.all(range(lanes).map(loop));
}
