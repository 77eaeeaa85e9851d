/** The providers that all services share. */
import { RunsOnWitness } from '@microcluster/nest';
import { Module } from '@nestjs/common';
import { DiscoveryModule } from '@nestjs/core';
import { BackgroundLoops } from './background-loops.js';
import { BusFindings } from './bus-findings.js';
import { ServiceDatabase } from './service-database.js';
import { ServiceMetrics } from './service-metrics.js';
import { ServiceRuntime } from './service-runtime.js';

const PROVIDERS = [ServiceDatabase, ServiceMetrics, ServiceRuntime, BackgroundLoops, BusFindings];

@RunsOnWitness()
@Module({
  imports: [DiscoveryModule],
  providers: PROVIDERS,
  exports: [DiscoveryModule, ...PROVIDERS],
})
export class ServicesCommonModule {}
