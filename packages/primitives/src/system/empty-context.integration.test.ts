import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const program = `
  import { AsyncLocalStorage } from "node:async_hooks";
  import { createDetach } from "${new URL("empty-context.ts", import.meta.url)}";

  const tenant = new AsyncLocalStorage();
  const read = () => tenant.getStore() ?? "empty";
  const detach = tenant.run("first", createDetach);
  await tenant.run("second", async () => {
    const own = detach(async () => {
      tenant.enterWith("own");
      await undefined;
      return read();
    });
    console.log(detach(read), await own, read());
  });
`;

it("the context is empty with --no-async-context-frame too, under which Node keeps it elsewhere", async () => {
  const args = ["--no-async-context-frame", "--input-type=module", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout.trim()).toBe("empty own second");
});
