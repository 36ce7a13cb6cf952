// The tools' tests keep their data outside the default space, because a tool that forgets the space still works there.

import * as mosaik from "mosaik";

/** The space of everything that the functions of this file define. */
const space = "shop";

/**
 * The options of a sole data node that gives {@link space} a group of its own. Without `space`, its default space would
 * stand in for every other, and so hide the mistake.
 */
export const servingSpace = { space: ["default", space], founders: 1 } as const;

/** Defines a map in {@link space}. */
export const defineMap: typeof mosaik.defineMap = (name, options) =>
  mosaik.defineMap(name, { ...options, space });

/** Defines a queue in {@link space}. */
export const defineQueue: typeof mosaik.defineQueue = (name, options) =>
  mosaik.defineQueue(name, { ...options, space });

/** Defines an event log in {@link space}. */
export const defineEventLog: typeof mosaik.defineEventLog = (name, options) =>
  mosaik.defineEventLog(name, { ...options, space });
