// A process whose clients never say goodbye. It freezes for a while, and is then killed.
import { visit } from "./clients.ts";

const { access, count, frozenMs } = JSON.parse(process.argv[2] ?? "");
for (let at = 0; at < count; at++) await visit(access);
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, frozenMs);
process.kill(process.pid, "SIGKILL");
