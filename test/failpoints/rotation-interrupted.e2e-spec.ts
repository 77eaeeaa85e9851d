/** A member crashes while it rotates its own certificate, and restarts before all other members. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { Logger } from '@nestjs/common';
import { fingerprintOf } from '../../libs/microcluster/src/state/certificates/inspect.js';
import { readTrustFiles } from '../../libs/microcluster/src/state/trust/trust-files.js';
import { eventually } from '../support/eventually.js';
import { expectAgreement, FailpointCluster } from './failpoint-cluster.js';

const TIMEOUT_MS = 60_000;

beforeAll(() => {
  Logger.overrideLogger(false);
});

it('the member is still trusted after the interrupted rotation', async () => {
  await using three = await FailpointCluster.prepare(3, 3);
  const { cluster } = three;
  const certificate = () => readFile(join(cluster.member(2).stateDir, 'server.crt'), 'utf8');
  const before = fingerprintOf(await certificate());
  const halted = three.failpoints(2).haltAt('identity:row-written');
  const renewal = three
    .call(cluster.member(2), (client) => client.replaceOwnCertificate())
    .catch(() => undefined);
  await halted;
  await cluster.kill(2);
  await renewal;
  await eventually('the others to trust the new certificate alone', TIMEOUT_MS, async () => {
    for (const number of [1, 3]) {
      const { entries } = await readTrustFiles(join(cluster.member(number).stateDir, 'truststore'));
      const known = entries.get('n2.yaml')?.fingerprint;
      if (known === undefined || known === before) throw new Error('it is the old one');
    }
  });
  await Promise.all([cluster.kill(1), cluster.kill(3)]);

  const starting = cluster.start(2);
  await eventually('it to contact the others', TIMEOUT_MS, async () => {
    expect(three.failpoints(2).reached).toContain('restart:identified');
  });
  await Promise.all([starting, cluster.start(1), cluster.start(3)]);
  expect(await three.isMember(2)).toBe(true);
  expect(fingerprintOf(await certificate())).not.toBe(before);
  await expectAgreement(three, 1, 2, 3);
});
