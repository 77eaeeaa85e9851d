import { MicroclusterModule } from '@microcluster/nest';
import { Module } from '@nestjs/common';
import { UsersModule } from '../users/users.module.js';
import { RecordsPage } from './records.page.js';
import { Webhook } from './webhook.js';
import { ZonesController } from './zones.controller.js';
import { Zones } from './zones.js';

@Module({
  imports: [
    UsersModule,
    MicroclusterModule.forManagement({
      scopes: { 'records:read': { description: 'List the DNS records', preset: 'viewer' } },
    }),
  ],
  controllers: [ZonesController],
  providers: [Zones, RecordsPage, Webhook],
  exports: [Zones],
})
export class ZonesModule {}
