import { runDaemon } from '@microcluster/nest';
import { ValidationPipe } from '@nestjs/common';
import { DocumentBuilder, SwaggerModule } from '@nestjs/swagger';
import { Logger } from 'nestjs-pino';
import { AppModule } from './app.module.js';
import { GRPC } from './greeter.js';

await runDaemon(AppModule, {
  flags: true,
  async configure(app) {
    app.useLogger(app.get(Logger));
    app.useGlobalPipes(new ValidationPipe({ whitelist: true }));
    SwaggerModule.setup('docs', app, () =>
      SwaggerModule.createDocument(app, new DocumentBuilder().build()),
    );
    await app.connectMicroservice(GRPC, { deferInitialization: true }).listen();
  },
});
