import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

/** Runs code in a process without the listeners of the test runner. */
function run(code: string) {
  const source = `
    import { setImmediate, setTimeout } from "node:timers/promises";
    import { interrupt, watchRejection } from "@mosaik/primitives/internal";
    import "@mosaik/primitives/system";
    const controller = new AbortController();
    const { signal } = controller;
    interrupt(controller, new Error("aborted"));
    ${code}
  `;
  const args = ["--conditions=mosaik-source", "--input-type=module", "--eval", source];
  return spawnSync(process.execPath, args, { cwd: import.meta.dirname, encoding: "utf8" });
}

test("neither the reason of an interruption nor the AbortError around it ends the process", () => {
  const { status } = run("Promise.reject(signal.reason); setTimeout(1, null, { signal });");
  expect(status).toBe(0);
});

test("another rejection ends the process with its own error", () => {
  const outcome = run(`Promise.reject(new Error("a bug")); Promise.reject(signal.reason);`);
  expect(outcome).toMatchObject({ status: 1, stderr: expect.stringContaining("Error: a bug") });
});

test("a process that survives another rejection still ignores the interruption", () => {
  const { stdout } = run(`
    process.on("uncaughtException", ({ message }) => console.log(message));
    Promise.reject(new Error("a bug"));
    await setImmediate();
    await setImmediate();
    Promise.reject(signal.reason);
  `);
  expect(stdout).toBe("a bug\n");
});

test.each([
  ["no listener", ""],
  [
    "a listener",
    `process.removeAllListeners("unhandledRejection").on("unhandledRejection", () => {});`,
  ],
])(
  "with %s of the application, a watch tells unhandled rejections from handled ones",
  (_, listen) => {
    const { stdout } = run(`
    ${listen}
    const reasons = [new Error("lost"), new Error("raced")];
    const watches = reasons.map(watchRejection);
    Promise.reject(reasons[0]);
    Promise.race(["cached", Promise.reject(reasons[1])]);
    await setImmediate();
    console.log(JSON.stringify([watches.map((watch) => watch.isUnhandled), process.listenerCount("unhandledRejection")]));
  `);
    expect(JSON.parse(stdout)).toEqual([[true, false], 1]);
  },
);

test("another rejection ends the process during a watch", () => {
  expect(run(`watchRejection(new Error("lost")); Promise.reject(new Error("a bug"));`).status).toBe(
    1,
  );
});

test("a listener of the application sees each rejection once", () => {
  const { stdout } = run(`
    process.on("unhandledRejection", ({ message }) => console.log(message));
    Promise.reject(new Error("a bug"));
    Promise.reject(signal.reason);
  `);
  expect(stdout).toBe("a bug\naborted\n");
});
