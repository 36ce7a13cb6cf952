import type { Discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import {
  dataNodeOffer,
  everySpaceOffer,
  offeredSpaces,
  spaceOfferKind,
} from "../../client/offers.ts";
import { keepData } from "../../engine/rights.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";

/**
 * Offers the default space in place of every other, until it sees a data node of another space. The offer never comes
 * back: while that data node is down, clients would otherwise find its collections empty here.
 */
export class FallbackOffer implements Disposable {
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #ended: () => void;
  readonly #resources: Disposable[];

  constructor(context: ServiceContext, discovery: Discovery, ended: () => void) {
    this.#context = context;
    this.#discovery = discovery;
    this.#ended = ended;
    this.#resources = [
      discovery.offer(everySpaceOffer.kind, everySpaceOffer.id),
      discovery.catalog.subscribe(() => this.#review()),
    ];
    this.#review();
  }

  [Symbol.dispose](): void {
    for (const resource of this.#resources.splice(0)) resource[Symbol.dispose]();
  }

  #review(): void {
    const dataNodes = this.#discovery.catalog.value.offering(dataNodeOffer.kind, dataNodeOffer.id);
    for (const { peer, offers } of dataNodes) {
      const space = offeredSpaces(offers.get(spaceOfferKind)).find((one) => one !== defaultSpace);
      if (space !== undefined) void this.#giveWay(peer, space);
    }
  }

  async #giveWay(peer: PeerId, space: string): Promise<void> {
    const { gate, log, names } = this.#context;
    // Any peer can make an offer.
    if (gate.checksGrants && !(await gate.decide({ peer }, keepData))) return;
    if (this.#resources.length === 0) return;
    this[Symbol.dispose]();
    log.info(
      `${names.of(peer)} serves the space "${space}", so from now on this data node serves only the default space`,
    );
    this.#ended();
  }
}
