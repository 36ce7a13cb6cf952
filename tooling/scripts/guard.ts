// Keeps the unit tests independent of the speed of the machine, by refusing what would race with a
// real timeout: sockets, processes that run beside the test, and nodes on the real clock. A program
// that the test waits for, with `spawnSync` or `execFileSync`, races with nothing and is allowed.
import { ChildProcess } from "node:child_process";
import dgram from "node:dgram";
import net from "node:net";
import { afterAll, afterEach, vi } from "vitest";
import { systemClock } from "../../packages/primitives/src/system/node.ts";

/** Every node sets timers of at least this many milliseconds, and the tests of the clock itself do not. */
const timeoutMsMin = 1_000;

let refusal: Error | undefined;

function refuse(what: string): never {
  refusal ??= new Error(
    `a unit test must not ${what}: use virtual time, or name the file *.integration.test.ts`,
  );
  throw refusal;
}

/** The code under test may have caught the refusal, and taken it for a failure of the network. */
function failIfRefused(): void {
  const error = refusal;
  refusal = undefined;
  if (error !== undefined) throw error;
}

net.Server.prototype.listen = () => refuse("listen on a socket");
net.Socket.prototype.connect = () => refuse("connect a socket");
dgram.Socket.prototype.bind = () => refuse("bind a socket");
// `spawn`, `exec`, `execFile` and `fork` all end in this method, however they were imported.
Object.assign(ChildProcess.prototype, { spawn: () => refuse("start a process") });

// This module runs again before each test file of a worker, so it must not wrap its own wrapper.
const original = Symbol.for("mosaik.tests.after");
const after: typeof systemClock.after = Reflect.get(systemClock, original) ?? systemClock.after;
Reflect.set(systemClock, original, after);
systemClock.after = (ms, run) =>
  ms < timeoutMsMin || vi.isFakeTimers()
    ? after(ms, run)
    : refuse("set a timeout on the real clock");

afterEach(failIfRefused);
afterAll(failIfRefused);
