// Save as src/users.controller.ts
import {
  Body,
  Controller,
  Get,
  HttpCode,
  Inject,
  NotFoundException,
  type OnApplicationBootstrap,
  Param,
  Put,
} from "@nestjs/common";
import { defineMap, defineQueue, type Node } from "mosaik";
import { z } from "zod";
import { NODE } from "./mosaik.module";

const Users = defineMap("users", {
  key: z.string().max(64),
  schema: z.object({ email: z.email() }),
});
const Mails = defineQueue("mails", { schema: z.object({ to: z.email() }) });

@Controller("users")
export class UsersController implements OnApplicationBootstrap {
  constructor(@Inject(NODE) private readonly node: Node) {}

  async onApplicationBootstrap() {
    const mails = await this.node.open(Mails);
    mails.work(({ to }) => console.log(`sent a welcome mail to ${to}`));
  }

  @Put(":id")
  @HttpCode(204)
  async put(@Param("id") id: string, @Body() body: { email: string }) {
    await this.node.transaction(async (tx) => {
      await tx.open(Users).set(id, body); // the schema validates the body
      await tx.open(Mails).add({ to: body.email }, { id: `welcome:${id}` });
    });
  }

  @Get(":id")
  async get(@Param("id") id: string) {
    const users = await this.node.open(Users);
    const user = await users.get(id);
    if (user === undefined) throw new NotFoundException();
    return user;
  }
}
