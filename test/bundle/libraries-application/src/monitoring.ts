import { OncePerCluster } from '@microcluster/services/schedule';
import { Controller, Get, Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { ClsService } from 'nestjs-cls';
import { PinoLogger } from 'nestjs-pino';
import { reported } from './instrument.js';

@Injectable()
export class Nightly {
  @Cron('* * * * * *')
  @OncePerCluster()
  run() {
    throw new Error('The report failed');
  }
}

@Controller()
export class MonitoringController {
  constructor(
    private readonly cls: ClsService,
    private readonly logger: PinoLogger,
  ) {}

  @Get('tenant')
  tenant() {
    this.logger.info('The tenant was read');
    return this.cls.get('tenant');
  }

  @Get('reported')
  reported() {
    return [...reported];
  }
}
