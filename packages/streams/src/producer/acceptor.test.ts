import type { PeerInfo } from "@mosaik/discovery";
import { World } from "@mosaik/testing";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { describe, expect, it } from "vitest";
import { pendingLinksMax } from "../config.ts";
import type { StreamLink, StreamMessage, Subscribe } from "../wire.ts";
import { agreedVersion, SubscribeAcceptor, subscribeRefusal } from "./acceptor.ts";

const subscribe: Subscribe = {
  kind: "subscribe",
  stream: new Uint8Array(32),
  codec: "raw/1",
  version: 1,
  window: 4096,
  entry: new Uint8Array(1),
};

/** The end of a link that a test holds. */
function link(): { link: StreamLink; listener: () => LinkListener<StreamMessage>; ends: string[] } {
  let listener: LinkListener<StreamMessage> | undefined;
  const ends: string[] = [];
  const over = (name: string): void => {
    ends.push(name);
    listener?.closed({ code: 0, name, text: "", by: "local" } satisfies CloseReason);
  };
  const made = {
    listen: (given: LinkListener<StreamMessage>) => {
      listener = given;
    },
    close: over,
  } as unknown as StreamLink; // all that a subscribe acceptor uses
  const current = (): LinkListener<StreamMessage> => {
    if (listener === undefined) throw new Error("there is no listener");
    return listener;
  };
  return { link: made, listener: current, ends };
}

describe("a subscribe acceptor", () => {
  it("reports the end of a link that closed while it subscribed", () => {
    const heard: string[] = [];
    const acceptor = new SubscribeAcceptor(
      new World({ seed: 1 }).clock(),
      (link) => {
        link.close("too-slow");
        return { message: () => {}, closed: ({ name }) => void heard.push(name) };
      },
      () => 0,
    );
    const end = link();
    acceptor.accept(end.link);
    end.listener().message(subscribe);
    expect(heard).toEqual(["too-slow"]);
  });

  it("lets one peer have half of the links without a first message", () => {
    const acceptor = new SubscribeAcceptor(
      new World({ seed: 1 }).clock(),
      () => ({
        message: () => {},
        closed: () => {},
      }),
      () => 0,
    );
    const ends = Array.from({ length: pendingLinksMax / 2 + 1 }, link);
    for (const end of ends) acceptor.accept(end.link);
    expect(ends.map(({ ends }) => ends.length).reduce((sum, count) => sum + count, 0)).toBe(1);
    ends[0]?.listener().message(subscribe);
    const next = link();
    acceptor.accept(next.link);
    expect(next.ends).toEqual([]);
  });
});

const facts = {
  offered: { codec: "raw/1", version: 1, writes: [] },
  requested: { codec: "raw/1", version: 1 },
  consumer: {} as PeerInfo, // its content is not used
  accept: () => true,
  consumers: 0,
  consumersMax: 1,
};

describe("admission", () => {
  it("accepts a consumer that matches", () => {
    expect(subscribeRefusal(facts)).toBeUndefined();
  });

  it("refuses another codec or version as incompatible", () => {
    expect(subscribeRefusal({ ...facts, requested: { codec: "json/1", version: 1 } })).toBe(
      "incompatible",
    );
    expect(subscribeRefusal({ ...facts, requested: { codec: "raw/1", version: 2 } })).toBe(
      "incompatible",
    );
  });

  it("refuses a consumer that the predicate rejects", () => {
    expect(subscribeRefusal({ ...facts, accept: () => false })).toBe("not-allowed");
  });

  it("does not evaluate the predicate for a consumer without a catalog entry", () => {
    const accept = () => false;
    expect(subscribeRefusal({ ...facts, consumer: undefined, accept })).toBeUndefined();
  });

  it("reports no capacity only to consumers that it would accept", () => {
    expect(subscribeRefusal({ ...facts, consumers: 1 })).toBe("no-capacity");
    expect(subscribeRefusal({ ...facts, consumers: 1, accept: () => false })).toBe("not-allowed");
  });
});

describe("the version of the items", () => {
  it.each([
    [{ version: 3, writes: [1, 2] }, { version: 3, alsoReads: [1, 2] }, 3],
    [{ version: 3, writes: [1, 2] }, { version: 4, alsoReads: [1, 2, 3] }, 3],
    [{ version: 3, writes: [1, 2] }, { version: 4, alsoReads: [1, 2] }, 2],
    [{ version: 3, writes: [1] }, { version: 2 }, undefined],
  ])("is the latest that both know: %o and %o give %s", (offered, requested, version) => {
    expect(agreedVersion(offered, requested)).toBe(version);
  });
});
