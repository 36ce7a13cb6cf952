/** Examples in the help of commands, by the command without `mosaik`. */
export const examples: Readonly<Record<string, readonly string[]>> = {
  node: [
    "mosaik node -n weather --secret-file ./secret --listen 0.0.0.0:4180",
    "mosaik node -n shop --secret-file ./secret --dir ./data --seed db-1:4180 --seed db-2:4180",
  ],
  join: ["mosaik join -n weather -s 10.0.0.1:4180"],
  "peers ls": ["mosaik peers ls", "mosaik peers ls --with-tag sensor --watch"],
  "peers why": ["mosaik peers why sensor-1 recorder-1"],
  "streams sub": [
    "mosaik streams sub sensor.reading --filter 'celsius >= 21'",
    "mosaik streams sub sensor.reading --peer sensor-1 --limit 10",
  ],
  "streams pub": ['mosaik streams pub sensor.command \'{"do":"reset"}\''],
  "functions call": ['mosaik functions call pricing.quote \'{"sku":"A1"}\''],
  "functions serve": ["mosaik functions serve text.length -- wc -c"],
  gateway: ["mosaik gateway exposed.ts --token-file token.txt --http 127.0.0.1:8080"],
  "groups status": ["mosaik groups status ledger --watch"],
  "groups log": ["mosaik groups log ledger --limit 10"],
  "data backup": ["mosaik data backup shop-2026-01-31.backup"],
  "data restore": ["mosaik data restore shop-2026-01-31.backup --authority-key keys/admin"],
  lock: ["mosaik lock nightly -- ./report.sh", "mosaik lock migration --wait 0 -- ./migrate.sh"],
  "collections get": ["mosaik collections get prices apple"],
  "collections set": ["mosaik collections set prices apple 3 --ttl 1h --authority-key keys/admin"],
  "collections watch": [
    "mosaik collections watch prices",
    "mosaik collections watch prices apple -- ./changed.sh",
  ],
  status: ["mosaik status -n weather -s 10.0.0.1:4180 || ./alarm.sh"],
  top: ["mosaik top -n weather -s 10.0.0.1:4180"],
  events: ["mosaik events --kind peer.departed"],
  doctor: ["mosaik doctor --dir /var/lib/weather"],
};
