import { describe, expect, it } from 'vitest';
import { row } from '../doctor/facts.fixture.js';
import { memberReportSchema } from '../doctor/report.js';
import {
  allowedEvents,
  allowedMember,
  allowedMetrics,
  allowedUpdate,
  REPORT_FIELDS,
} from './allowlist.js';

describe('the allowlist of support archives', () => {
  it("has a decision for every field of a member's report", () => {
    const fields = Object.keys(memberReportSchema.out.shape);
    expect([...REPORT_FIELDS, 'failed_checks', 'findings', 'upgrade'].toSorted()).toEqual(
      fields.toSorted(),
    );
  });

  it("leaves out a member's certificate and secret", () => {
    const member = allowedMember(row(1, { certificate: 'hidden', secret: 'hidden' }));
    expect(member).toMatchObject({ name: 'c1', role: 'voter' });
    expect(JSON.stringify(member)).not.toContain('hidden');
  });

  it('leaves out unknown events, unknown fields, and what a published event says', () => {
    const common = { id: 'a-1', time: '2026-01-01T00:00:00Z', member: 'c1' };
    const published = { ...common, type: 'feature', feature: 'queue', name: 'job-failed' };
    const changed = { ...common, type: 'role-changed', from: 'spare', to: 'voter' };
    const time = new Date(common.time);
    expect(
      allowedEvents([
        { ...published, message: 'hidden', data: { key: 'hidden' } },
        { ...changed, token: 'hidden' },
        {
          ...common,
          type: 'database-repaired',
          message: 'hidden',
          damage: 'hidden',
          new_copy: true,
        },
        { ...common, type: 'hidden' },
        'hidden',
      ]),
    ).toEqual([
      { ...published, time },
      { ...changed, time },
      { ...common, type: 'database-repaired', time },
    ]);
  });

  it("keeps the member and the step of an update's failure, but not its cause", () => {
    const failure = (message) => ({ member: 'c2', message, log: ['hidden'] });
    const common = { id: 'a', version: '1:2.0' };
    const allowed = allowedUpdate({
      unsupported: null,
      members: [{ name: 'c2', version: '1.0', progress: 'Rolling back' }],
      plan: {
        ...common,
        notes: 'hidden',
        state: 'blocked',
        problems: [failure('The dry run has failed: hidden\nhidden')],
        effects: { online: true, dry_run: 'hidden', warnings: ['hidden'], deleted: ['hidden'] },
      },
      rollout: {
        ...common,
        state: 'rolling-back',
        started_by: 'hidden',
        canceled_by: 'hidden',
        backup: 'hidden',
        paused: 'c1 is not healthy (hidden), so hidden',
        failure: failure('The member fails its rollout probe (dns: hidden)'),
      },
    });
    expect(JSON.stringify(allowed)).not.toContain('hidden');
    expect(allowed).toMatchObject({
      plan: { problems: [{ member: 'c2', step: 'The dry run has failed' }] },
      rollout: { failure: { member: 'c2', step: 'The member fails its rollout probe' } },
    });
  });

  it('keeps only the metrics of the framework and of the process', () => {
    const kept = [
      '# TYPE microcluster_http_request_duration_seconds histogram',
      'microcluster_http_request_duration_seconds_bucket{le="+Inf",route="/notes/{id}"} 2',
      'nodejs_gc_duration_seconds_bucket{le="0.01",kind="minor"} 1',
      'process_open_fds 31',
    ];
    const dropped = [
      '# HELP process_orders hidden',
      'process_orders{customer="hidden"} 1',
      'microcluster_orders{customer="hidden"} 1',
      'orders_total 7',
    ];
    expect(allowedMetrics([...dropped, ...kept].join('\n'))).toBe(`${kept.join('\n')}\n`);
  });
});
