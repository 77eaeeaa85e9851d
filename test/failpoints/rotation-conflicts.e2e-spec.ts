/**
 * A rotation of the cluster certificate conflicts with another one that is running, delayed, or interrupted by a crash.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Logger } from '@nestjs/common';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { fingerprintOf } from '../../libs/microcluster/src/state/certificates/inspect.js';
import { eventually } from '../support/eventually.js';
import { expectAgreement, FailpointCluster } from './failpoint-cluster.js';

const TIMEOUT_MS = 60_000;

let three: FailpointCluster;

beforeAll(async () => {
  Logger.overrideLogger(false);
  three = await FailpointCluster.prepare(3, 3);
});
afterAll(() => three[Symbol.asyncDispose]());

async function rotate(number: number, options = {}): Promise<string> {
  const { certificate, privateKey } = await generateKeyPair({ commonName: 'cluster' });
  await three.call(three.cluster.member(number), (client) =>
    client.updateCertificate('cluster', { cert: certificate, key: privateKey, ca: '' }, options),
  );
  return certificate;
}

const fileOf = (number: number, name: string) =>
  readFile(join(three.cluster.member(number).stateDir, name), 'utf8');

it('is not reverted by a delayed update that replaces an earlier certificate', async () => {
  const replaces = fingerprintOf(await fileOf(2, 'cluster.crt'));
  const certificate = await rotate(1);

  await rotate(2, { notification: true, query: { replaces } });

  expect(await fileOf(2, 'cluster.crt')).toBe(certificate);
});

it('stays announced on a member that rejects a second rotation', async () => {
  let announced = '';
  three.failpoints(1).waitAt('rotation:announced', async () => {
    await expect(rotate(2)).rejects.toMatchObject({ status: 409 });
    announced = await fileOf(2, 'cluster.announced');
  });

  const certificate = await rotate(1);

  expect(announced).toBe(certificate);
});

it('reaches a member that crashed during its own rotation, after that member restarts', async () => {
  const { cluster } = three;
  const halted = three.failpoints(1).haltAt('rotation:pair-stored');
  const interrupted = rotate(1).catch(() => undefined);
  await halted;
  await cluster.kill(1);
  await interrupted;
  // Without a restart, they would report a rotation in progress for another two minutes.
  await Promise.all([cluster.kill(2), cluster.kill(3)]);
  await Promise.all([cluster.start(2), cluster.start(3)]);
  const certificate = await rotate(2);

  const starting = cluster.start(1);
  starting.catch(() => undefined);
  await eventually('the first to present the new certificate', TIMEOUT_MS, async () => {
    const shown = await fileOf(1, 'cluster.crt');
    if (shown !== certificate) throw new Error('it presents another certificate');
  });
  await starting;
  expect(await three.isMember(1)).toBe(true);
  await expectAgreement(three, 1, 2, 3);
});
