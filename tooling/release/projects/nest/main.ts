import { Controller, Get, Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { runScenario } from "./scenario";

@Controller()
class CheckController {
  @Get("check")
  check(): Promise<string> {
    return runScenario();
  }
}

@Module({ controllers: [CheckController] })
class AppModule {}

void NestFactory.create(AppModule).then(async (app) => {
  await app.listen(Number(process.env.PORT), "127.0.0.1");
  // NestJS logs that it has started before it opens the port, so the test waits for this line.
  console.log(`Listening on ${await app.getUrl()}`);
});
