import type { Context } from "../context.ts";
import { context as jobs } from "./jobs.ts";

export const context = {
  ...jobs,
  sendSms: jobs.sendMail,
} satisfies Context;
