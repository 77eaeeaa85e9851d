import { ConsoleModule } from '@microcluster/console';
import { MicroclusterModule } from '@microcluster/nest';
import { ClusterChangesModule } from '@microcluster/services/changes';
import { Module, StandardSchemaValidationPipe } from '@nestjs/common';
import { APP_PIPE } from '@nestjs/core';
import { Dnsmasq } from './dnsmasq/dnsmasq.js';
import { LoginController } from './login.controller.js';
import { migrations } from './migrations/index.js';
import { SettingsModule } from './settings.js';
import { version } from './version.js';
import { RecordSet, Zone } from './zones/entities.js';
import { ZonesModule } from './zones/zones.module.js';

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version,
      entities: [Zone, RecordSet],
      migrations,
      // A restore needs no restart, because dnsmasq's watch and the reconcilers load everything again.
      hooks: { restore() {} },
      servers: {
        api: {
          public: true,
          maxWriteWaitMs: 2_000,
          serverConfig: { address: process.env['DNS_API_ADDRESS'] || '0.0.0.0:443' },
        },
      },
    }),
    ConsoleModule.forRoot({
      address: ':8444',
      title: 'DNS',
      command: 'dnsctl',
      users: true,
      setup: true,
      applicationPagesFirst: true,
    }),
    ClusterChangesModule.forRoot(),
    SettingsModule,
    ZonesModule,
  ],
  controllers: [LoginController],
  providers: [Dnsmasq, { provide: APP_PIPE, useValue: new StandardSchemaValidationPipe() }],
})
export class AppModule {}
