import { describe, expect, it } from "vitest";
import { buildOrder } from "./node.ts";

const need = (...dependencies: string[]): { dependencies: string[] } => ({ dependencies });

describe("the build order", () => {
  it("puts a service after those it needs", () => {
    const order = buildOrder({ c: need("b", "a"), b: need("a"), a: need(), d: need() }, []);
    expect(order).toEqual(["a", "b", "c", "d"]);
  });

  it("names a missing need", () => {
    expect(() => buildOrder({ collections: need("groups") }, [])).toThrow(
      new TypeError("service 'collections' needs: groups"),
    );
  });

  it("shows a circle", () => {
    expect(() => buildOrder({ a: need("b"), b: need("c"), c: need("b") }, [])).toThrow(
      new TypeError("services depend on each other: b → c → b"),
    );
  });

  it("refuses a name of the network itself", () => {
    expect(() => buildOrder({ close: need() }, ["close"])).toThrow("'close' is reserved");
  });

  it("does not take a name of Object's prototype for a service", () => {
    expect(() => buildOrder({ a: need("toString") }, [])).toThrow(
      new TypeError("service 'a' needs: toString"),
    );
  });
});
