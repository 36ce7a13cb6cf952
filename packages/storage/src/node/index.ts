export {
  archiveDirectory,
  deleteDirectory,
  type OpenDirectoryOptions,
  openDirectory,
} from "./directories.ts";
export { loadSqlite } from "./directory-lock.ts";
export { openIdentity } from "./identity.ts";
export { localKey } from "./local-key.ts";
