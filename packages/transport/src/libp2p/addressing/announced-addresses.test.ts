import { expect, it } from "vitest";
import { type AddressSources, orderAddresses } from "./announced-addresses.ts";

const at = (host: string): string => `/ip4/${host}/tcp/4180`;
const bridges = Array.from({ length: 16 }, (_, number) => at(`172.${16 + number}.0.1`));
const relayed = [`${at("192.0.2.9")}/p2p/relay/p2p-circuit`];
const order = (sources: Partial<AddressSources>) =>
  orderAddresses({ listen: [], announce: [], listening: [], confirmed: [], relayed, ...sources });

it("bridges crowd out neither relays, nor explicit addresses, nor those that have answered", () => {
  const [explicit, answered, learned] = [at("10.1.0.1"), at("10.2.0.1"), at("192.0.2.1")];
  const addresses = order({
    listen: [at("0.0.0.0"), explicit],
    listening: [...bridges, answered, explicit],
    confirmed: [learned, answered],
  });
  expect(addresses).toEqual([
    explicit,
    answered,
    learned,
    ...bridges.slice(0, 12),
    ...relayed,
    ...bridges.slice(12),
  ]);
});

it("an explicit loopback address fits, but is dialled after the other direct addresses", () => {
  const local = at("127.0.0.1");
  const addresses = order({ listen: [local, at("0.0.0.0")], listening: [local, ...bridges] });
  expect(addresses.slice(14, 16)).toEqual([local, ...relayed]);
});

it("a long `announce` leaves room for relays", () => {
  expect(order({ announce: bridges }).slice(0, 16)).toEqual([...bridges.slice(0, 15), ...relayed]);
});
