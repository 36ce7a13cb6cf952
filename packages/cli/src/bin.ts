#!/usr/bin/env node
// An old Node fails on a named import that it lacks, before it could be told which version it needs.
import nodeModule from "node:module";
import { runtimeFault } from "@mosaik/primitives/internal/runtime";
import { processEnvironment } from "./environment.ts";
import { Interrupted } from "./exit.ts";

const fault = runtimeFault();
if (fault !== undefined) {
  console.error(fault);
  process.exit(1);
}

nodeModule.enableCompileCache?.(); // It caches what is loaded from here on. Deno does not have it.

const stop = new AbortController();

/** The first signal closes everything cleanly. The second exits at once, except for SIGTERM, which supervisors may repeat. */
function on(signal: "SIGINT" | "SIGTERM" | "SIGHUP", exitCode: number): void {
  process.on(signal, () => {
    if (stop.signal.aborted && signal !== "SIGTERM") process.exit(exitCode);
    stop.abort(new Interrupted(signal, exitCode));
  });
}

on("SIGINT", 130);
on("SIGTERM", 143);
on("SIGHUP", 129);
// The reader of the output has exited, as in `mosaik … | head`.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code === "EPIPE") process.exit(0);
  throw error;
});

const running = setInterval(() => {}, 60_000); // a command may wait for its deadline only, an unref'd timer
// This is imported last, because its own imports may fail on an unsupported version of Node.js.
const { run } = await import("./program.ts");
process.exitCode = await run(process.argv.slice(2), processEnvironment(stop.signal));
clearInterval(running);
