import { mock, test } from "node:test";
import * as mosaik from "mosaik";
import * as testing from "mosaik/testing";
import { z } from "zod";
import suite from "./suite.cjs";

function fakeTimers() {
  mock.timers.enable();
  return () => mock.timers.reset();
}

suite({ test, fakeTimers, mosaik, testing, z });
