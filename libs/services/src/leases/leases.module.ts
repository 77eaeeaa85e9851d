/** The leases that the schedule, the locks and the queue share. */
import { MicroclusterModule, RunsOnWitness } from '@microcluster/nest';
import { Module } from '@nestjs/common';
import { ServicesCommonModule } from '../common/common.module.js';
import { LeaseExpiry } from './lease-expiry.js';
import { LeaseNotices } from './lease-notices.js';
import { createLeases, LeaseTable } from './lease-table.js';
import { Leases } from './leases.js';

const PROVIDERS = [LeaseTable, LeaseNotices, LeaseExpiry, Leases];

@RunsOnWitness()
@Module({
  imports: [
    ServicesCommonModule,
    MicroclusterModule.forFeature({
      name: 'leases',
      migrations: [createLeases],
      // Keep the current rows, because a restore must neither revive a lease nor end one.
      restore: 'keep',
      excludeFromBackup: ['cluster_leases'],
      // Exempt the table, because jobs that free memory need leases too.
      exemptFromMemoryLimit: ['cluster_leases'],
    }),
  ],
  providers: PROVIDERS,
  exports: [ServicesCommonModule, ...PROVIDERS],
})
export class LeasesModule {}
