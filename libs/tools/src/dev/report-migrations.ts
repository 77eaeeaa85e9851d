/** Preloaded into each member. Sends the checksums of the applied migrations to `microcluster dev`. */
import { createHash } from 'node:crypto';
import { subscribe } from 'node:diagnostics_channel';
import type { DaemonArgs } from '@microcluster/nest';
import type { Migrations } from './applied-migrations.js';

subscribe('microcluster:migrated', (message) => {
  const { migrations = [] } = message as Pick<DaemonArgs, 'migrations'>;
  const report: Migrations = migrations.map((migration) => ({
    name: migration.name,
    // Only the `up` method of a class ever runs.
    checksum: createHash('sha256')
      .update(String(migration.prototype?.up ?? migration))
      .digest('hex'),
  }));
  // The callback ignores the error of a closed channel.
  process.send?.({ migrations: report }, undefined, {}, () => undefined);
});
