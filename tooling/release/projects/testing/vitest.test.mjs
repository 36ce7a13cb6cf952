import * as mosaik from "mosaik";
import * as testing from "mosaik/testing";
import { test, vi } from "vitest";
import { z } from "zod";
import suite from "./suite.cjs";

function fakeTimers() {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
}

suite({ test, fakeTimers, mosaik, testing, z });
