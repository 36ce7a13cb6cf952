// The tests keep every processor busy. What V8 and malloc do in the background, to keep the pauses of a server short,
// here only takes time from another test.

/** The options for a process that runs tests or examples. Every version of Node.js that we support knows them. */
export const execArgv: string[] = [
  // Optimising the WebAssembly of PGlite takes longer than all the queries that it would speed up.
  "--liftoff-only",
  // Most code is hot for only a few tests, so it is optimised later, and is not dropped before the next that needs it.
  "--invocation-count-for-maglev=1500",
  "--invocation-count-for-turbofan=30000",
  "--no-flush-bytecode",
  "--min-semi-space-size=64",
];

/** The settings of the workers of unit tests. They run in virtual time, so a long pause of the collector does no harm. */
export const unitWorkers: { execArgv: string[]; env: Record<string, string> } = {
  execArgv: [
    ...execArgv,
    // A full collection has to mark all of our sources, so it waits for a gigabyte, and not for some dropped buffers.
    "--initial-old-space-size=1024",
    "--external-memory-accounted-in-global-limit",
    "--single-threaded-gc",
  ],
  // Under `free-every-size.ts`, each message has a buffer of its own from malloc. Only glibc reads this variable.
  env: {
    GLIBC_TUNABLES: ["hugetlb=1", "mxfast=0", "tcache_count=4096", `top_pad=${32 * 2 ** 20}`]
      .map((setting) => `glibc.malloc.${setting}`)
      .join(":"),
  },
};
