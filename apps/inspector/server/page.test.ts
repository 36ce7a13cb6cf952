import { get } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { servePage } from "./page.ts";

test("a path that is no URL, or that leaves the folder, is not found", async () => {
  const page = await servePage();
  onTestFinished(() => page.close());
  const { hostname, port } = new URL(page.url);
  for (const path of ["//", "//[", "/../index.html"]) {
    const status = await new Promise((resolve, reject) => {
      get({ hostname, port, path }, (answer) => resolve(answer.statusCode)).on("error", reject);
    });
    expect(status).toBe(404);
  }
});
