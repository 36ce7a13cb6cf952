export type { Directory, OpenFile } from "./directory.ts";
