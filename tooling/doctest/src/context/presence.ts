// The examples of presence start from the same names as those of topics.
export { context } from "./topics.ts";
