import { expect, it } from "vitest";
import { type GroupItem, WorkQueue } from "./work-queue.ts";

/** A queue with members that the test moves by hand. */
class Group {
  readonly queue = new WorkQueue();
  #sequence = 0;

  push(count: number, key?: number): GroupItem[] {
    const frames = new Uint8Array(1);
    return Array.from({ length: count }, () =>
      this.queue.push({ sequence: this.#sequence++, frames, from: 0, to: 1 }, key),
    );
  }

  join(): object {
    const member = {};
    this.queue.addMember(member);
    return member;
  }

  /** Assigns whatever the member may take. */
  take(member: object, parcelsMax = Number.POSITIVE_INFINITY): GroupItem[] {
    const taken: GroupItem[] = [];
    for (let parcels = 0; parcels < parcelsMax; parcels++) {
      let item = this.queue.peek(member);
      if (item === undefined) break;
      for (; item !== undefined && this.queue.admits(member, item); item = item.next) {
        this.queue.assign(item, member);
        taken.push(item);
      }
    }
    return taken;
  }

  /** Lets a new member take parcels and crash. Returns the number of its items. */
  crash(parcelsMax?: number): number {
    const member = this.join();
    const items = this.take(member, parcelsMax);
    this.queue.countLoss(items);
    for (const lane of new Set(items.map(({ lane }) => lane))) {
      this.queue.takeBack(lane);
      this.queue.release(lane, "first");
    }
    this.queue.removeMember(member);
    return items.length;
  }
}

it("each loss from the second on halves how many items of a key a member takes", () => {
  const group = new Group();
  group.push(11, 7);
  expect(Array.from({ length: 7 }, () => group.crash())).toEqual([11, 11, 6, 3, 2, 1, 1]);
});

it("a further loss halves the limit even if the member held many other items", () => {
  const group = new Group();
  const [suspect] = group.push(8, 7);
  group.crash();
  group.crash();
  group.push(100);
  expect(group.crash()).toBe(104);
  expect(suspect?.suspectsMax).toBe(2);
});

it("an item goes behind the other keys after its second loss, and then keeps its turn", () => {
  const group = new Group();
  const [lost, other] = group.push(2);
  group.crash(1);
  expect(group.queue.peek(group.join())).toBe(lost);
  group.crash(1);
  const [later] = group.push(1);
  expect(group.take(group.join())).toEqual([other, lost, later]);
});

it("each member has its own room for suspects, which it gets back when it finishes or returns one", () => {
  const group = new Group();
  group.push(3);
  for (let count = 0; count < 2; count++) group.crash();
  const [first, second] = [group.join(), group.join()];
  const [done, returned] = group.take(first) as [GroupItem, GroupItem];
  expect(group.queue.peek(first)).toBeUndefined();
  expect(group.queue.peek(second)).toBeDefined();
  group.queue.finish(done);
  expect(group.take(first)).toHaveLength(1);
  group.queue.takeBack(returned.lane);
  group.queue.release(returned.lane, "first");
  expect(group.take(first)).toEqual([returned]);
});

it("each suspect that is finished lets a member take one more, until the next loss", () => {
  const group = new Group();
  group.push(40);
  for (let count = 0; count < 2; count++) group.crash();
  const member = group.join();
  const taken = group.take(member);
  expect(taken).toHaveLength(20);
  for (const item of taken.slice(0, 3)) group.queue.finish(item);
  expect(group.take(member)).toHaveLength(3 + 3);
  group.crash(1);
  for (const item of taken.slice(3, 5)) group.queue.finish(item);
  expect(group.take(member)).toHaveLength(1); // it had 21, and may have 22
});

it("an item that is finished although it was lost alone lifts the limits, until the next loss", () => {
  const group = new Group();
  group.push(8, 7);
  expect(Array.from({ length: 5 }, () => group.crash())).toEqual([8, 8, 4, 2, 1]);
  const member = group.join();
  const [alone] = group.take(member) as [GroupItem];
  group.queue.finish(alone);
  group.queue.countLoss([]); // an idle member says nothing about the items
  expect([group.crash(), group.crash()]).toEqual([7, 1]);
});

it("items that are lost together while the limits are lifted do not count as lost alone", () => {
  const group = new Group();
  const items = group.push(2);
  for (let count = 0; count < 2; count++) group.crash();
  group.queue.liftLimits();
  expect(group.crash()).toBe(2);
  expect(items.map(({ wasLostAlone }) => wasLostAlone)).toEqual([false, false]);
});

it("a suspect that one member could not read keeps its limit at the others", () => {
  const group = new Group();
  group.push(2);
  for (let count = 0; count < 2; count++) group.crash();
  const outdated = group.join();
  for (let count = 0; count < 2; count++) {
    const [item] = group.take(outdated) as [GroupItem];
    group.queue.takeBack(item.lane);
    item.unreadableFor = new WeakSet([outdated]);
    group.queue.release(item.lane, "first");
  }
  expect(group.take(outdated)).toEqual([]);
  expect(group.take(group.join())).toHaveLength(1);
});

it("a key no longer waits once its suspect is withdrawn", () => {
  const group = new Group();
  const [suspect] = group.push(1, 7) as [GroupItem];
  group.push(1);
  for (let count = 0; count < 2; count++) group.crash();
  const later = group.push(1, 7);
  const member = group.join();
  expect(group.take(member)).not.toContain(suspect);
  group.queue.withdraw(suspect);
  expect(group.take(member)).toEqual(later);
});

it("other items pass suspects that wait, without looking at any of them", () => {
  const group = new Group();
  const suspects = group.push(1_000);
  for (let count = 0; count < 2; count++) group.crash();
  const member = group.join();
  expect(group.take(member)).toHaveLength(500);
  const others = group.push(10);
  let steps = 0;
  for (const { lane } of suspects) {
    const { after } = lane;
    const get = () => {
      steps++;
      return after;
    };
    Object.defineProperty(lane, "after", { get });
  }
  expect(group.take(member)).toHaveLength(others.length);
  expect(steps).toBe(0);
});
