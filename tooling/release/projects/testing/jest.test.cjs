const { jest: runner, test } = require("@jest/globals");
const mosaik = require("mosaik");
const testing = require("mosaik/testing");
const { z } = require("zod");
const suite = require("./suite.cjs");

function fakeTimers() {
  runner.useFakeTimers();
  return () => runner.useRealTimers();
}

suite({ test, fakeTimers, mosaik, testing, z });
