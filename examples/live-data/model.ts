// This server stands for a language model. It sends ten words a second, and its answers differ.
import { randomInt } from "node:crypto";
import { createServer } from "node:http";
import { setTimeout } from "node:timers/promises";

createServer(async (_request, response) => {
  const step = randomInt(2, 100);
  const numbers = Array.from({ length: 140 }, (_, index) => step * (index + 1));
  const answer = `I do not know, but I can count in steps of ${step}: ${numbers.join(", ")}.`;
  for (const word of answer.split(" ")) {
    if (response.destroyed) return;
    response.write(`${word} `);
    await setTimeout(100);
  }
  response.end();
}).listen(3100, "127.0.0.1");
