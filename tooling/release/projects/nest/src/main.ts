// Save as src/main.ts
import { type ArgumentsHost, Catch, HttpException, Logger, Module } from "@nestjs/common";
import { APP_FILTER, BaseExceptionFilter, NestFactory } from "@nestjs/core";
import { MosaikError } from "mosaik";
import { MosaikModule } from "./mosaik.module";
import { UsersController } from "./users.controller";

@Catch(MosaikError)
class MosaikFilter extends BaseExceptionFilter {
  override catch(error: MosaikError, host: ArgumentsHost) {
    const { code, message } = error;
    if (code === "INVALID_VALUE")
      return super.catch(new HttpException({ code, message }, 400), host);
    Logger.error(message, error.stack);
    const status = code === "UNKNOWN_OUTCOME" ? 504 : error.retryable ? 503 : 500;
    super.catch(new HttpException({ code }, status), host);
  }
}

@Module({
  imports: [MosaikModule],
  controllers: [UsersController],
  providers: [{ provide: APP_FILTER, useClass: MosaikFilter }],
})
class AppModule {}

async function bootstrap() {
  const app = await NestFactory.create(AppModule, { return503OnClosing: true });
  app.enableShutdownHooks();
  await app.listen(process.env.PORT ?? 3000);
}
void bootstrap();
