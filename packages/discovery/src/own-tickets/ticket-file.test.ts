import { expect, it } from "vitest";
import { issueTicket } from "../tickets/index.ts";
import { parseTicketFile } from "./ticket-file.ts";

it("refuses a file that ends anywhere within a JWT", async () => {
  const secretKey = new Uint8Array(32);
  const { ticket } = await issueTicket({ secretKey, network: "shop", peer: "any" });
  for (let length = 1; length < ticket.length; length++) {
    const text = `${ticket}\n${ticket.slice(0, length)}`;
    expect(() => parseTicketFile(text, "a")).toThrow("the file a ends in the middle of a ticket");
  }
  expect(parseTicketFile(`other\r\n${ticket}`, "a")).toEqual(["other", ticket]);
  expect(parseTicketFile(`${ticket}\nother`, "a")).toEqual([ticket, "other"]);
});
