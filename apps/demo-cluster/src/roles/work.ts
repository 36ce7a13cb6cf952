import type { Role } from "../contract.ts";
import { aggregator } from "./aggregator.ts";
import { idle } from "./idle.ts";
import { recorder } from "./recorder.ts";
import type { RoleContext, Work } from "./role.ts";
import { sensor } from "./sensor.ts";
import { slowReader } from "./slow-reader.ts";

/** The roles that have a process of their own, and what each does. */
export const work: Readonly<Record<Exclude<Role, "dashboard">, (context: RoleContext) => Work>> = {
  seed: idle,
  sensor,
  aggregator,
  recorder,
  "slow-reader": slowReader,
  "data-node": idle,
};
