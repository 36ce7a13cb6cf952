// Save as src/mosaik.module.ts
import { Global, Inject, Module, type OnApplicationShutdown } from "@nestjs/common";
import { createNode, type Node, optionsFromEnv } from "mosaik";

export const NODE = Symbol("mosaik node");

@Global()
@Module({
  providers: [{ provide: NODE, useFactory: () => createNode(optionsFromEnv({ network: "shop" })) }],
  exports: [NODE],
})
export class MosaikModule implements OnApplicationShutdown {
  constructor(@Inject(NODE) private readonly node: Node) {}

  async onApplicationShutdown() {
    await this.node.close();
  }
}
