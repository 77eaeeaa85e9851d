/** Reports the external resources that a cleanup hold protects, and lets the operator confirm their cleanup. */
import {
  CliCommand,
  CliGroup,
  DoctorCheck,
  type CheckFinding,
  type CliCall,
} from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { storableText } from '../common/service-error.js';
import { shellWord } from '../common/validation.js';
import { diagnostic } from '../common/service-database.js';
import { CleanupHolds } from './cleanup-holds.js';
import { Reconcilers } from './reconcilers.js';

const MAX_KEY_LENGTH = 60;

@Injectable()
@CliGroup('reconcilers', 'Manage the reconcilers of the application')
export class CleanupOperations {
  constructor(
    private readonly holds: CleanupHolds,
    private readonly reconcilers: Reconcilers,
  ) {}

  @CliCommand('confirm-cleanup <table>', {
    description: 'Let the reconcilers delete the external resources that have no row in a table',
    // It has the same effect on these resources as a restore.
    scope: 'restore',
    confirm:
      'If this cluster replaces a lost one, restore the backup instead. Delete every external resource that has no row in this table?',
  })
  async confirmCleanup({ args: [table = ''] }: CliCall): Promise<string> {
    await this.reconcilers.confirmCleanup(table);
    return `The reconcilers now clean up the external resources that have no row in "${table}"`;
  }

  @DoctorCheck('changes-cleanup')
  async check(): Promise<CheckFinding[]> {
    return (await diagnostic(() => this.holds.findings())).map(({ source, count, keys }) => {
      const resources = count === 1 ? '1 external resource' : `${count} external resources`;
      const summary = `The reconcilers keep ${resources} without a row, because the table "${source}" is new`;
      const names = keys.map((key) => storableText(key, MAX_KEY_LENGTH));
      if (count > keys.length) names.push(`and ${count - keys.length} more`);
      return {
        severity: 'warning',
        scope: 'cluster',
        summary,
        problem: `${summary}: ${names.join('; ')}`,
        repair: `If this cluster replaces a lost one, restore that cluster's backup. To delete the resources that have no row instead, run: microctl reconcilers confirm-cleanup ${shellWord(source)}`,
        console: { actions: [{ kind: 'restore-backup' }] },
      };
    });
  }
}
