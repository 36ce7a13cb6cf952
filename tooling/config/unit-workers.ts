// The unit tests compute all the time, and keep every processor busy. What V8 and malloc do in the background, to
// keep the pauses of a server short, here only takes time from another worker.

/** The options of Node.js for the processes that run unit tests. */
export const execArgv: string[] = [
  // Optimising the WebAssembly of PGlite takes longer than all the queries that it would speed up.
  "--liftoff-only",
  // Most code is hot for only a few tests, so it is optimised later, and is not dropped before the next that needs it.
  "--invocation-count-for-maglev=1500",
  "--invocation-count-for-turbofan=30000",
  "--no-flush-bytecode",
  // A full collection has to mark all of our sources, so it waits for a gigabyte, and not for some dropped buffers.
  "--initial-old-space-size=1024",
  "--external-memory-accounted-in-global-limit",
  "--min-semi-space-size=64",
  "--single-threaded-gc",
];

/** Under `free-every-size.ts`, each message has a buffer of its own from malloc. Only glibc reads this variable. */
export const env: Readonly<Record<string, string>> = {
  GLIBC_TUNABLES: ["hugetlb=1", "mxfast=0", "tcache_count=4096", `top_pad=${32 * 2 ** 20}`]
    .map((setting) => `glibc.malloc.${setting}`)
    .join(":"),
};
