import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { parseFilter } from "./filter.ts";

const item = { celsius: 21.5, sensor: { id: "a", rooms: [1] }, at: null };

describe("a condition on items", () => {
  test.each([
    ["celsius > 21", true],
    ["celsius>=21.5", true],
    ["celsius < 21.5", false],
    ["celsius <= 21.5", true],
    ["celsius == 21.5", true],
    ["celsius != 21.5", false],
    ['sensor.id == "a"', true],
    ["sensor.id == a", true],
    ["sensor.id < b", true],
    ["sensor.rooms.0 == 1", true],
    ["at == null", true],
    // missing values and values of another type are neither greater nor less
    ["humidity > 0", false],
    ["humidity < 0", false],
    ["humidity != 0", true],
    ["celsius > a", false],
    ["constructor.name == Object", false],
  ])("%s: %s", (text, isWanted) => {
    expect(parseFilter(text)(item)).toBe(isWanted);
  });

  test("of the item itself", () => {
    expect([1, 2, 3].filter(parseFilter(". >= 2"))).toEqual([2, 3]);
  });

  test("that is not valid is refused", () => {
    for (const text of ["", "celsius", "> 3", "celsius >", "a b == 3", "celsius = 3"]) {
      expect(() => parseFilter(text)).toThrow(/is not a condition/);
    }
  });

  test("returns a boolean for any value", () => {
    fc.assert(
      fc.property(fc.anything(), fc.constantFrom("==", "!=", ">", "<", ">=", "<="), (any, how) => {
        expect(parseFilter(`a.b ${how} 3`)(any)).toBeTypeOf("boolean");
      }),
    );
  });
});

test("a date is compared with a date in the form that commands print", () => {
  const date = '{"json":"2030-05-01T00:00:00.000Z","meta":{"values":["Date"],"v":1}}';
  expect(parseFilter(`. == ${date}`)(new Date("2030-05-01"))).toBe(true);
  const items = [new Date("2030-05-02"), new Date("2030-04-30"), Number.MAX_VALUE];
  expect(items.map(parseFilter(`. > ${date}`))).toEqual([true, false, false]);
});
