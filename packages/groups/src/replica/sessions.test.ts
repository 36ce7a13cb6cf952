import { ByteWriter } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  allAnswersBytesMax,
  answerBytesMax,
  commandsMax,
  recordReserveBytes,
  sessionsMax,
} from "../config.ts";
import { type CommandFrame, writeSession } from "../peers/frames.ts";
import { Sessions, type SessionsCapture } from "./sessions.ts";

function frame(
  session: string,
  sequence: number,
  settled = 0,
  sentAfterPosition = 0,
): CommandFrame {
  return {
    session: session.padEnd(8),
    sequence,
    settled,
    sentAfterPosition,
    commands: [new Uint8Array(1)],
  };
}

function restored({ horizon, records }: SessionsCapture): Sessions {
  const again = new Sessions();
  again.begin(horizon);
  for (const record of records) expect(again.add(record)).toBe(true);
  return again;
}

function copy(sessions: Sessions): Sessions {
  return restored(sessions.capture());
}

describe("sessions", () => {
  it("the results of all sessions together are bounded in bytes, alike in a restored copy", {
    tags: "slow",
  }, () => {
    const outcomes = [new Uint8Array(200 * 1_024)];
    const keys = Array.from({ length: 100 }, (_, at) => frame(`s${at}`, 1).session);
    const use = (sessions: Sessions, some: readonly string[]): Sessions => {
      for (const key of some) {
        sessions.admit(frame(key, 1), 1);
        sessions.answer(key, { sequence: 1, position: 1, outcomes });
      }
      return sessions;
    };
    const rememberedBy = (sessions: Sessions): string[] =>
      keys.filter((key) => sessions.lookUp(key, 1) !== "forgotten");
    const sessions = use(new Sessions(), keys.slice(0, 50));
    const remembered = rememberedBy(use(copy(sessions), keys.slice(50)));
    expect(rememberedBy(use(sessions, keys.slice(50)))).toEqual(remembered);
    expect(remembered).toEqual(keys.slice(21));
    expect(remembered.length * 200 * 1_024).toBeLessThan(allAnswersBytesMax);
    expect(sessions.admit(frame("s0", 1), 2)).toBe("duplicate");
  });

  it("a retry is not applied again, and gets the same result", () => {
    const sessions = new Sessions();
    const answer = { sequence: 1, position: 7, outcomes: [Uint8Array.of(1, 2)] };
    expect(sessions.admit(frame("a", 1), 7)).toBe("fresh");
    sessions.answer(frame("a", 1).session, answer);
    expect(sessions.admit(frame("a", 1), 9)).toBe("duplicate");
    expect(sessions.lookUp("a".padEnd(8), 1)).toEqual(answer);
    expect(copy(sessions).lookUp("a".padEnd(8), 1)).toEqual(answer);
  });

  it("a result for any frame but the fresh one breaks an invariant", () => {
    const sessions = new Sessions();
    const answer = (sequence: number): void =>
      sessions.answer(frame("a", sequence).session, { sequence, position: 1, outcomes: [] });
    expect(() => answer(1)).toThrow("has a session");
    sessions.admit(frame("a", 1), 1);
    expect(() => answer(2)).toThrow("in the order");
    answer(1);
    expect(() => answer(1)).toThrow("at most once");
  });

  it("no numbers in a frame break an invariant, or keep a capture from being restored", {
    tags: "slow",
  }, () => {
    const number = fc.oneof(
      fc.nat(6),
      fc.nat(6).map((below) => 2 ** 52 - below),
    );
    const step = fc.record({
      name: fc.constantFrom("a", "b"),
      sequence: number,
      settled: number,
      // A frame that is sent only once gets no result, and one that is held up uses no number.
      count: fc.constantFrom(undefined, 0, 1, 3),
      bytes: fc.constantFrom(0, answerBytesMax / 2, answerBytesMax),
      isRestored: fc.boolean(),
    });
    fc.assert(
      fc.property(fc.array(step, { minLength: 30 }), (steps) => {
        let sessions = new Sessions();
        steps.forEach(({ name, sequence, settled, count, bytes, isRestored }, position) => {
          const sent = { ...frame(name, sequence), settled };
          if (sessions.admit(sent, position) === "fresh" && count !== undefined) {
            const outcomes = [new Uint8Array(bytes)];
            sessions.answer(sent.session, { sequence, position, outcomes }, count);
          }
          const restored = copy(sessions);
          expect(restored.size).toBe(sessions.size);
          if (isRestored) sessions = restored;
        });
      }),
    );
  });

  it("a record is refused if it repeats a session, or has results out of order", () => {
    const record = (last: number, ...answered: number[]): Uint8Array => {
      const writer = new ByteWriter();
      writeSession(writer, frame("a", 1).session);
      writer.position(last).position(1).u32(answered.length);
      for (const sequence of answered) writer.position(sequence).position(1).u16(0);
      return writer.finish();
    };
    const sessions = new Sessions();
    expect(sessions.add(record(2, 2, 1))).toBe(false);
    expect(sessions.add(record(2, 1, 3))).toBe(false);
    expect(sessions.add(record(2, 1, 2))).toBe(true);
    expect(sessions.add(record(2, 1, 2))).toBe(false);
  });

  it("a command that arrives before its predecessor is not applied", () => {
    const sessions = new Sessions();
    expect(sessions.admit(frame("a", 2), 1)).toBe("gap");
    expect(sessions.admit(frame("a", 1), 2)).toBe("fresh");
    expect(sessions.admit(frame("a", 2), 3)).toBe("fresh");
  });

  it("a command that is too far ahead of what its client has received is not applied", () => {
    const sessions = new Sessions();
    for (let at = 1; at <= commandsMax; at++) sessions.admit(frame("a", at), at);
    const next = commandsMax + 1;
    expect(sessions.admit(frame("a", next), next)).toBe("gap");
    expect(sessions.admit(frame("a", next, 1), next + 1)).toBe("fresh");
  });

  it("a retry of the last command of a forgotten session is refused, not only of the first", () => {
    const sessions = new Sessions();
    sessions.admit(frame("old", 1), 1);
    const last = frame("old", 2, 1, 1);
    sessions.admit(last, 2);
    for (let at = 0; at < sessionsMax; at++) sessions.admit(frame(`s${at}`, 1, 0, 2), at + 3);
    expect(sessions.admit(last, sessionsMax + 3)).toBe("stale");
  });

  it("a command that its client gave up is never applied afterwards", () => {
    const sessions = new Sessions();
    expect(sessions.admit(frame("a", 3, 2), 1)).toBe("fresh");
    expect(sessions.admit(frame("a", 1), 2)).toBe("duplicate");
    expect(sessions.admit(frame("a", 2), 3)).toBe("duplicate");
  });

  it("a result is forgotten once its client has received it", () => {
    const sessions = new Sessions();
    sessions.admit(frame("a", 1), 1);
    sessions.answer(frame("a", 1).session, { sequence: 1, position: 1, outcomes: [] });
    sessions.admit(frame("a", 2, 1), 2);
    expect(sessions.lookUp("a".padEnd(8), 1)).toBe("forgotten");
  });

  it("a retry of a forgotten session is refused at any later time", () => {
    const sessions = new Sessions();
    sessions.admit(frame("old", 1, 0, 0), 1);
    for (let index = 0; index < sessionsMax; index++) {
      sessions.admit(frame(`s${index}`, 1, 0, index + 1), index + 2);
    }
    expect(sessions.size).toBe(sessionsMax);
    expect(sessions.admit(frame("old", 1, 0, 0), 99_999)).toBe("stale");
    expect(copy(sessions).admit(frame("old", 1, 0, 0), 99_999)).toBe("stale");
    expect(sessions.admit(frame("new", 1, 0, 5_000), 100_000)).toBe("fresh");
  });

  it("a result that is too large is not remembered", () => {
    const sessions = new Sessions();
    for (const sequence of [1, 2]) {
      sessions.admit(frame("a", sequence), sequence);
      const bytes = sequence === 1 ? 10 : answerBytesMax;
      sessions.answer(frame("a", sequence).session, {
        sequence,
        position: sequence,
        outcomes: [new Uint8Array(bytes)],
      });
    }
    expect(sessions.lookUp("a".padEnd(8), 1)).toMatchObject({ position: 1 });
    expect(sessions.lookUp("a".padEnd(8), 2)).toBe("forgotten");
  });

  it("a capture has the state at its time, also if it is written after later commands", () => {
    const sends = fc.array(fc.record({ session: fc.nat(2), settled: fc.boolean() }));
    fc.assert(
      fc.property(sends, sends, (before, after) => {
        const sessions = new Sessions();
        const next = [1, 1, 1];
        let position = 0;
        const carryOut = (all: typeof before): void => {
          for (const { session, settled } of all) {
            const sequence = next[session] ?? 1;
            next[session] = sequence + 1;
            const sent = frame(`${session}`, sequence, settled ? sequence - 1 : 0);
            sessions.admit(sent, ++position);
            sessions.answer(sent.session, {
              sequence,
              position,
              outcomes: [Uint8Array.of(sequence)],
            });
          }
        };
        carryOut(before);
        const expected = [...sessions.capture().records].map((record) => record.slice());
        const capture = sessions.capture();
        carryOut(after);
        expect([...capture.records]).toEqual(expected);
        expect([...copy(restored({ ...capture, records: expected })).capture().records]).toEqual(
          expected,
        );
      }),
    );
  });

  it("the record of a session fits in a chunk, with the maximum of remembered results", () => {
    const sessions = new Sessions();
    for (let sequence = 1; sequence < 1_000; sequence++) {
      sessions.admit(frame("a", sequence), sequence);
      sessions.answer(frame("a", sequence).session, {
        sequence,
        position: sequence,
        outcomes: Array.from({ length: 200 }, () => new Uint8Array(0)),
      });
    }
    const [record] = sessions.capture().records;
    expect(record?.byteLength).toBeLessThan(recordReserveBytes);
  });

  it("each frame is applied once and in order on every replica, under any loss, repetition and reordering", () => {
    const send = fc.record({ session: fc.nat(3), sequence: fc.integer({ min: 1, max: 12 }) });
    fc.assert(
      fc.property(fc.array(send, { maxLength: 120 }), fc.nat(119), (sends, copyAt) => {
        const sessions = new Sessions();
        let twin: Sessions | undefined;
        const carriedOut = new Map<number, number[]>();
        sends.forEach(({ session, sequence }, index) => {
          if (index === copyAt) twin = copy(sessions);
          const sent = frame(`${session}`, sequence);
          const verdict = sessions.admit(sent, index + 1);
          if (twin) expect(twin.admit(sent, index + 1)).toBe(verdict);
          if (verdict !== "fresh") return;
          carriedOut.set(session, [...(carriedOut.get(session) ?? []), sequence]);
        });
        for (const sequences of carriedOut.values()) {
          expect(sequences).toEqual(sequences.map((_, index) => index + 1));
        }
      }),
    );
  });
});
