import { invariant } from "@mosaik/primitives/internal";
import { reservedPrefix, spareBytes, spareTicketShare } from "../config.ts";
import type { StoredBounds } from "./bounds.ts";
import type { Head } from "./head.ts";
import type {
  CollectionInfo,
  EndedLease,
  EngineCall,
  EngineRef,
  InventoryQuery,
  Kind,
  Payer,
  WriteContext,
  WriteLimits,
  WriteWarning,
} from "./operation.ts";
import { type Quota, reserveAbove } from "./quota.ts";
import type { Registry } from "./registry.ts";
import type { Reservations } from "./reservations.ts";
import type { Moves, WithMoves } from "./spaces/moves.ts";
import { attachmentSeparator, type Subject, type SubjectLocation, unitOf } from "./spaces/names.ts";
import type { Owners } from "./spaces/owners.ts";
import type { Store } from "./store.ts";
import type { Table } from "./table.ts";
import { WritableTable } from "./tables.ts";
import type { CommitMarks } from "./transaction/marks.ts";

/** The parts of the state machine that writes work on. */
export interface WriteTarget {
  readonly store: Store;
  readonly quota: Quota;
  readonly reservations: Reservations;
  readonly moves: Moves;
  readonly owners: Owners;
  readonly head: Head;
  readonly registry: Registry;
}

/** What the frame of a client says about its writes. */
export interface WriteOrigin {
  readonly limits?: WriteLimits | undefined;
  readonly placedAfter?: number | undefined;
  readonly marks?: CommitMarks;
}

/** One atomic write on a data node, as its operations see it. */
export class Write implements WriteContext, WithMoves {
  readonly version: number;
  readonly wallMs: number;
  readonly peer: string;
  readonly mayRead: boolean;
  readonly limits: WriteLimits | undefined;
  readonly marks: CommitMarks | undefined;
  payer: Payer | undefined;
  /** The units of the collections and locks that it has used so far, once there are several. Most writes use one. */
  used: Set<string> | undefined;
  /** What is to be logged if it commits, once there is something. */
  warnings: WriteWarning[] | undefined;
  #firstUnit: string | undefined;
  readonly #target: WriteTarget;
  readonly #placedAfter: number | undefined;

  constructor(
    target: WriteTarget,
    version: number,
    wallMs: number,
    peer: string,
    mayRead: boolean,
    { limits, placedAfter, marks }: WriteOrigin,
  ) {
    this.#placedAfter = placedAfter;
    this.#target = target;
    this.version = version;
    this.wallMs = wallMs;
    this.peer = peer;
    this.mayRead = mayRead;
    this.limits = limits;
    this.marks = marks;
    if (limits?.quotaBytes !== undefined) this.payer = { peer, quotaBytes: limits.quotaBytes };
  }

  get level(): number {
    return this.#target.head.level;
  }

  get now(): number {
    return this.#target.head.now;
  }

  get epoch(): number {
    return this.#target.head.epoch;
  }

  get graceUntil(): number {
    return this.#target.head.graceUntil;
  }

  get reservations(): Reservations {
    return this.#target.reservations;
  }

  collections(query: InventoryQuery): readonly CollectionInfo[] {
    return this.#target.store.list(query);
  }

  has(ref: EngineRef): boolean {
    return this.#target.store.has(ref) && !this.#target.moves.isFrozen(ref.name);
  }

  boundsOf(ref: EngineRef): StoredBounds | undefined {
    return this.#target.store.boundsOf(ref);
  }

  get moves(): Moves {
    return this.#target.moves;
  }

  get owners(): Owners {
    return this.#target.owners;
  }

  locate(subject: Subject): SubjectLocation {
    return this.#target.owners.locate(subject, this);
  }

  /** Refuses this write unless the space owns the name of a collection. */
  checkOwner(name: string): void {
    if (!name.startsWith(reservedPrefix))
      this.owners.checkWrite({ sort: "collection", name }, this, this.#placedAfter);
  }

  checkPlace(subject: Subject, use?: "lease"): void {
    const refusal = this.#target.moves.refusal(subject, use ?? "write", this.#placedAfter);
    if (refusal !== undefined) throw refusal;
    // The machine checks the owner of a collection, because a write may use one that is absent without creating it.
    if (subject.sort !== "collection") this.owners.checkWrite(subject, this);
    const unit = unitOf(subject);
    this.#firstUnit ??= unit;
    if (unit === this.#firstUnit) return;
    this.used ??= new Set([this.#firstUnit]);
    this.used.add(unit);
  }

  isOverdrawn({ peer, quotaBytes }: Payer): boolean {
    const { store, quota } = this.#target;
    return quota.sizeOf(store.accounts.balanceOf(peer)) > quotaBytes + reserveAbove(quotaBytes);
  }

  hasRoom(bytes: number): boolean {
    return this.#target.quota.hasRoom(bytes);
  }

  hasGroupReserve(bytes: number): boolean {
    return this.#target.quota.hasGroupReserve(bytes);
  }

  hasSpareRoom(): boolean {
    const { store, quota } = this.#target;
    const { payer } = this;
    if (!this.hasRoom(spareBytes)) return false;
    if (payer === undefined) return true;
    return (
      quota.sizeOf(store.accounts.balanceOf(payer.peer)) <= payer.quotaBytes * spareTicketShare
    );
  }

  isReserveSpent(): boolean {
    return this.#target.quota.exceeds(1);
  }

  isBudgetLow(): boolean {
    return this.#target.store.budget.isLow;
  }

  nextToken(): number {
    return ++this.#target.head.version;
  }

  table(ref: EngineRef, use?: "glance"): Table {
    const { store, registry, moves } = this.#target;
    const { name } = ref;
    // This also refuses a collection that cannot exist.
    if (registry.kindOf(ref).ownCollections === undefined && use !== "glance")
      this.checkPlace({ sort: "collection", name });
    return new WritableTable(store, ref, this.version, this.now, moves.phaseOf(name) !== undefined);
  }

  create(ref: EngineRef): void {
    this.#target.store.create(ref);
  }

  setBounds(ref: EngineRef, bounds: StoredBounds): void {
    const { store } = this.#target;
    store.setBounds(store.create(ref), bounds);
  }

  drop(ref: EngineRef): void {
    const { store, registry } = this.#target;
    const collection = store.find(ref);
    if (collection === undefined) return;
    registry.kindOf(ref).dropping?.(this.table(ref), this, ref);
    store.drop(collection, this.version);
    this.owners.dropped(ref.name, this);
    // A map that stayed would belong to no space once its owner is created again elsewhere.
    const start = ref.name + attachmentSeparator;
    for (;;) {
      const [attached] = store.list({ start, limit: 1 });
      if (!attached?.name.startsWith(start)) return;
      this.drop(attached);
    }
  }

  kindNamed(name: string): Kind {
    return this.#target.registry.kindNamed(name);
  }

  leaseEnded(lease: EndedLease): void {
    const { collection } = lease;
    // The collection may have been dropped while the lease was held, and its name may have been
    // reused since.
    if (!this.has(collection)) return;
    this.#target.registry.kindOf(collection).leaseEnded?.(this.table(collection), lease, this);
  }

  warn(table: Table, { message, facts }: WriteWarning): void {
    invariant(table instanceof WritableTable, "a write warns only about its own tables");
    this.warnings ??= [];
    this.warnings.push({ message, facts: { collection: table.name, ...facts } });
  }

  call<Output>({ collection, operation, input }: EngineCall<Output>): Output {
    return operation.run(this.table(collection), input, this, collection);
  }
}
