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

void NestFactory.create(AppModule).then((app) => app.listen(Number(process.env.PORT), "127.0.0.1"));
