export { context } from "./event-logs.page.ts";
