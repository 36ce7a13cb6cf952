// The browser version of `#platform`. It exports the same names as `nodejs/index.ts`, so that a
// module shared by a page and a server can be bundled for both. Each error says what a page can use
// instead.

function needsFiles(what: string, instead: string): never {
  throw new TypeError(`${what} needs files, which a browser does not have: use ${instead}`);
}

/** Browsers cannot send UDP. @throws TypeError always. */
export const Rendezvous = {
  open: async (): Promise<never> => {
    throw new TypeError('seeds: "dht" is not supported in browsers: use the address of a node');
  },
};

/** @throws TypeError always. */
export async function openDataFolder(): Promise<never> {
  return needsFiles(
    "dir",
    "a data node on a server for durable data, and browserIdentity() of mosaik/advanced to keep the peer id",
  );
}

/** @throws TypeError always. */
export function fileStorage(): never {
  return needsFiles("fileStorage()", "memoryStorage(), and keep the durable members on servers");
}

/** @throws TypeError always. */
export async function sqliteEngine(): Promise<never> {
  return needsFiles("sqliteEngine", "a data node without an engine");
}

/** Pages share no key with the programs of their machine. */
export async function localKey(): Promise<undefined> {}

/** Pages have no register of the data nodes on their machine. */
export async function registerDataNode(): Promise<undefined> {}

/** Pages get no signals. @throws TypeError always. */
export function closeOnSignals(): never {
  throw new TypeError("closeOnSignals is not supported in browsers: leave it out");
}

/** Pages have no environment variables. @throws TypeError always. */
export async function joinRule(): Promise<never> {
  throw new TypeError("MOSAIK_ADMIT is not supported in browsers: pass jwtTickets() as admit");
}
