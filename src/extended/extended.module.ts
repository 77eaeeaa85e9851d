/** The endpoints that broadcast to the whole cluster. */
import { Module } from '@nestjs/common';
import { ExtendedController } from './extended.controller.js';
import { ExtendedGateway } from './extended.gateway.js';
import { ExtendedService } from './extended.service.js';

@Module({
  controllers: [ExtendedController],
  providers: [ExtendedService, ExtendedGateway],
})
export class ExtendedModule {}
