import { join } from 'node:path';
import { MicroclusterModule } from '@microcluster/nest';
import { ClusterScheduleModule } from '@microcluster/services/schedule';
import { Module } from '@nestjs/common';
import { GraphQLModule } from '@nestjs/graphql';
import { MercuriusDriver } from '@nestjs/mercurius';
import { ClientsModule } from '@nestjs/microservices';
import { ServeStaticModule } from '@nestjs/serve-static';
import { SentryModule } from '@sentry/nestjs/setup';
import { ClsModule } from 'nestjs-cls';
import { LoggerModule } from 'nestjs-pino';
import { GreeterController, GRPC } from './greeter.js';
import { MonitoringController, Nightly } from './monitoring.js';
import { UsersController, UsersResolver } from './users.js';
import { version } from './version.js';

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version,
      servers: {
        web: {
          public: true,
          tls: false,
          serverConfig: { address: process.env['HTTP_ADDRESS'] ?? '' },
        },
      },
    }),
    ClusterScheduleModule.forRoot(),
    SentryModule.forRoot(),
    // pino loads a transport by its name, in a worker thread.
    LoggerModule.forRoot({ pinoHttp: { transport: { target: 'pino/file' } } }),
    ClsModule.forRoot({
      interceptor: { mount: true, setup: (cls) => cls.set('tenant', 'first-tenant') },
    }),
    ServeStaticModule.forRoot({ rootPath: join(import.meta.dirname, '../public') }),
    GraphQLModule.forRoot({ driver: MercuriusDriver, autoSchemaFile: true }),
    ClientsModule.register([{ name: 'greeter', ...GRPC }]),
  ],
  controllers: [GreeterController, MonitoringController, UsersController],
  providers: [Nightly, UsersResolver],
})
export class AppModule {}
