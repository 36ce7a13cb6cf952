import { expect, test } from "vitest";
import { causeOfFailure } from "./failure-cause.ts";
import { patternOf } from "./operations/records/failure-groups.ts";

const causeOf = (message: string): string => causeOfFailure(`Error: ${message}`).error;

test.each([
  ["connect ECONNREFUSED 127.0.0.1:5432", "connect ECONNREFUSED 127.0.0.1:6379"],
  ["connect ECONNREFUSED ::1:5432", "connect ECONNREFUSED ::1:6379"],
  ["dial tcp [fd00::1]:5432: refused", "dial tcp [fd00::1]:6379: refused"],
  ["cannot connect to db:5432", "cannot connect to db:6379"],
  ["http://api:8080/users/1 is down", "http://api:9090/users/1 is down"],
  ["nothing on port 5432", "nothing on port 6379"],
  ["ORA-00001", "ORA-12541"],
  ["failed (SQLSTATE 23505)", "failed (SQLSTATE 40P01)"],
  ["exited with code 1", "exited with code 2"],
  ["SMTP reply 550", "SMTP reply 421"],
  ["SMTP server said: 550 no such user", "SMTP server said: 450 no such user"],
  ["all recipients were rejected: 550 5.1.1", "all recipients were rejected: 450 4.2.1"],
  ["rejected: 550-5.1.1 unknown", "rejected: 550-5.7.1 unknown"],
])("%s and %s share a stored group, but not a cause", (one, other) => {
  expect(patternOf(one)).toBe(patternOf(other));
  expect(causeOf(one)).not.toBe(causeOf(other));
});

test.each([
  ["connect ECONNREFUSED 10.0.0.1:5432", "connect ECONNREFUSED 10.0.0.2:5432"],
  ["http://api:8080/users/1 is down", "http://api:8080/users/2 is down"],
  ["ORA-00001: row 17", "ORA-00001: row 18"],
  ["INV-1001: no such order:1234", "INV-1002: no such order:1235"],
  ["lost the connection at 12:30:45", "lost the connection at 12:31:07"],
  ["expired at 2027-01-05T10:00:00Z", "expired at 2027-01-06T11:00:01Z"],
  ["unknown zip code 10115", "unknown zip code 80331"],
  ["SMTP reply 550 for mail 421 after 450 ms", "SMTP reply 550 for mail 502 after 512 ms"],
  ["SMTP reply took 450 ms", "SMTP reply took 512 ms"],
  ["reply 421 was not found", "reply 550 was not found"],
  ["needs version 5.1.1", "needs version 4.2.1"],
  ["1001 was not found", "1002 was not found"],
])("%s and %s have one cause", (one, other) => {
  expect(causeOf(one)).toBe(causeOf(other));
});

test("the port of a root cause is kept", () => {
  const text = "TypeError: fetch failed\nCaused by: Error: connect ECONNREFUSED 10.0.0.1:443";
  expect(causeOfFailure(text)).toEqual({
    error: "TypeError: fetch failed",
    cause: "Error: connect ECONNREFUSED #:443",
  });
});
