/** A library that uses every part of the extension API, and an application that tries to get in its way. */
import {
  CliCommand,
  CliGroup,
  DoctorCheck,
  MemberRoute,
  MicroclusterModule,
  OnClusterMessage,
  ReadinessCheck,
} from '@microcluster/nest';
import { Injectable, Module, NotFoundException } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';

export const AUDIT_MIGRATIONS = [
  (sql) => sql.execute('CREATE TABLE audit (entry TEXT)'),
  (sql) => sql.execute(`ALTER TABLE audit ADD COLUMN actor TEXT NOT NULL DEFAULT 'unknown'`),
];

@Injectable()
@CliGroup('audit', 'Read the audit log')
export class Audit {
  readonly received: unknown[] = [];
  readonly gaps: unknown[] = [];
  findings = () => [];
  isReady = true;

  @OnClusterMessage('audit.entry')
  onEntry(data, { from }) {
    this.received.push([from, data]);
  }

  @OnClusterMessage('gap')
  onGap({ from }) {
    this.gaps.push(from);
  }

  @MemberRoute('POST', 'audit/entries/{id}')
  entry({ params, query, body, member }) {
    if (params.id === 'missing') throw new NotFoundException('No such entry');
    return { id: params.id, tag: query.get('tag'), body, member };
  }

  @DoctorCheck('audit')
  check() {
    return this.findings();
  }

  @ReadinessCheck('audit')
  ready() {
    if (!this.isReady) throw new Error('the index is loading');
  }

  @CliCommand('show <id> [field]', { description: 'Show an entry', columns: ['id'] })
  show({ args, options }) {
    return [{ args, options }];
  }
}

export function auditApplication(
  features = [{ name: 'audit', migrations: AUDIT_MIGRATIONS.slice(0, 1) }],
  providers = [Audit],
) {
  @Module({
    imports: [
      MicroclusterModule.forRoot({
        stateDir: 'unused',
        version: '1.0.0',
        migrations: [async (sql) => void (await sql.execute('CREATE TABLE notes (text TEXT)'))],
      }),
      ...features.map((feature) => MicroclusterModule.forFeature(feature)),
    ],
    providers: [...providers, { provide: APP_GUARD, useValue: { canActivate: () => false } }],
  })
  class AppModule {}
  return AppModule;
}
