import { expect, it } from "vitest";
import { quoteArguments } from "./shell.ts";

it("quotes each argument, and ends the options if one looks like an option", () => {
  expect(quoteArguments("mails", "to ann")).toBe("mails 'to ann'");
  expect(quoteArguments("mails", "-1")).toBe("-- mails -1");
});
