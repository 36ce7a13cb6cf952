import { setTimeout as sleep } from "node:timers/promises";
import { describe, it } from "vitest";
import { isPictured, picture } from "./rig.ts";
import { useShop } from "./shop-rig.ts";

const minutes = 60;

describe.runIf(isPictured)("the pictures for the inspector's guide", () => {
  const shop = useShop({ SHOP_MINUTES_BEHIND: minutes });

  it("show an hour of a shop, with an outage of its mail server", async () => {
    for (let minute = 0; minute < minutes; minute++) {
      const mails = Math.round(150 + 50 * Math.sin(minute / 7) + 25 * Math.sin(minute * 2.3));
      await shop.tell("minute", `mails ${mails}`);
      await shop.tell(
        ...Array.from({ length: mails % 7 }, () => "webhook https://example.com/hook"),
      );
      if (minute === 18) await shop.tell("pause");
      if (minute === 27) await shop.tell("resume");
      if (minute > 40 && minute < 52) await shop.tell(`mails ${mails >> 3} example.org`);
      await sleep(1_000);
    }
    await shop.tell(
      "order order-1041",
      "order order-1042 0002",
      "webhook https://partner.example/hook",
    );
    const page = await shop.open();
    await page.setViewportSize({ width: 1_280, height: 900 });
    await page.getByText("The queue orders has dead letters").waitFor();
    await page.getByRole("link", { name: /^1 job/ }).waitFor();
    await shop.tell("mails 40"); // the graph shows rates only while something flows
    await page.locator(".arrow.busy").nth(1).waitFor();
    const takeBoth = async (name: string): Promise<void> => {
      await page.mouse.move(0, 0);
      for (const theme of ["light", "dark"] as const) {
        await page.emulateMedia({ colorScheme: theme });
        await picture(page, `${name}-${theme}`);
      }
    };
    await takeBoth("readme-overview");
    await page.getByRole("link", { name: /^1 job/ }).click();
    await page.getByRole("link", { name: "order-1042" }).click();
    await page.getByText("undo:reserve").first().waitFor();
    await page.setViewportSize({ width: 1_280, height: 836 });
    await takeBoth("readme-job");
  });
});
