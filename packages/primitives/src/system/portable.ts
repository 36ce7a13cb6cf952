import type { Random } from "../random.ts";
import type { Timer } from "../time/clock.ts";

/** Numbers that are drawn at a time: a call of the source costs as much as hundreds of them. */
const poolWords = 1_024;

/** Randomness from a cryptographic source that fills arrays; numbers are drawn from it in bulk. */
export function pooledRandom(fill: (bytes: Uint8Array<ArrayBuffer>) => void): Random {
  const pool = new Uint32Array(poolWords);
  let used = poolWords;
  return {
    next() {
      if (used === poolWords) {
        fill(new Uint8Array(pool.buffer));
        used = 0;
      }
      const word = pool[used] ?? 0;
      pool[used++] = 0; // what was drawn is not kept
      return word / 2 ** 32;
    },
    bytes(count) {
      const bytes = new Uint8Array(count);
      fill(bytes);
      return bytes;
    },
  };
}

/** `setTimeout` fires at once for anything longer: about 25 days. */
const stepMax = 2 ** 31 - 1;

/** The handle of a timer of the platform. */
interface Handle {
  /** Lets the process exit although the timer is pending. Node only. */
  unref?(): void;
}

/** Runs a function once, `ms` milliseconds from now, however many; keeps no process alive. */
export function startTimer(ms: number, run: () => void): Timer {
  let handle: ReturnType<typeof setTimeout>;
  const arm = (left: number): void => {
    const step = Math.min(left, stepMax);
    handle = setTimeout(() => (left > step ? arm(left - step) : run()), step);
    (handle as Handle).unref?.(); // a number in browsers
  };
  arm(ms);
  return { cancel: () => clearTimeout(handle) };
}
