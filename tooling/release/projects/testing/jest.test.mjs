import { jest, test } from "@jest/globals";
import * as mosaik from "mosaik";
import * as testing from "mosaik/testing";
import { z } from "zod";
import suite from "./suite.cjs";

function fakeTimers() {
  jest.useFakeTimers();
  return () => jest.useRealTimers();
}

suite({ test, fakeTimers, mosaik, testing, z });
