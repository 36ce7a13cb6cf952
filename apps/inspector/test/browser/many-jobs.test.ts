import { expect, it } from "vitest";
import { act, flawsOf, useShop } from "./shop-rig.ts";

const shop = useShop();

// One request retries at most 1,024 jobs, so the retry after the stopped one still needs two.
const jobs = process.env["MOSAIK_COMPLETE"] ? 100_000 : 2_500;
const withoutPrice = jobs / 10;
const count = (number: number): string => number.toLocaleString("en");

it(`${count(jobs)} failed jobs are grouped, searched and retried, and each is retried only once`, {
  timeout: 900_000,
}, async () => {
  await shop.tell(`rows ${jobs}`);
  const page = await shop.open("?s=queues&sel=imports&tab=failed");
  page.setDefaultTimeout(600_000);
  const refused = page.getByRole("link", {
    name: `${count(jobs - withoutPrice)} jobs Error: connect`,
  });
  await refused.waitFor();
  await page
    .getByRole("link", { name: `${count(withoutPrice)} jobs RangeError: row … has no price` })
    .waitFor();

  const search = page.getByRole("searchbox", { name: "Find a job by its id" });
  await search.fill(`row-${jobs - 1}`);
  await page.getByRole("link", { name: `row-${jobs - 1}` }).waitFor();
  await search.clear();

  // These jobs fail again at once, and so return to the group that is being retried.
  await page.getByRole("link", { name: "has no price" }).click();
  await act(page, "Retry all of these");
  await page.getByText(`Retried ${count(withoutPrice)} jobs.`).waitFor();

  await shop.tell("fix catalog");
  await refused.click();
  // The first request is held back, so that the retry is still running when it is stopped.
  const gate = Promise.withResolvers<void>();
  await page.route(
    "**/api/queue.changeFailed",
    (route) => gate.promise.then(() => route.continue()),
    { times: 1 },
  );
  await act(page, "Retry all of these");
  await page.getByRole("progressbar").waitFor();
  expect(await flawsOf(page, "many-jobs")).toEqual([]);
  await page.getByRole("button", { name: "Stop" }).click();
  gate.resolve();
  const stopped = await page.getByText(/^Retried [\d,]+ of [\d,]+ jobs\. Stopped\.$/).textContent();
  const left = jobs - withoutPrice - Number(stopped?.split(" ")[1]?.replace(",", ""));
  await page.getByRole("link", { name: `${count(left)} jobs Error: connect` }).waitFor();
  await act(page, "Retry all of these");
  await page.getByText(`Retried ${count(left)} jobs.`).waitFor();
  await page.getByRole("link", { name: "Waiting 0" }).waitFor();
  await page.getByRole("link", { name: `Failed ${count(withoutPrice)}` }).waitFor();
});
