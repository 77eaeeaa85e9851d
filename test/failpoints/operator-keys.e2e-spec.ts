/** An operator supplies the cluster key pair, the bootstrap fails, and the daemon crashes during the rollback. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { Logger } from '@nestjs/common';
import { FAILPOINTS_BY_OPERATION } from '@microcluster/nest/testing-seam';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { pointsOf } from './points.js';
import { StoppableCluster } from './stoppable-cluster.js';

beforeAll(() => {
  Logger.overrideLogger(false);
});

it.each(pointsOf(FAILPOINTS_BY_OPERATION.reset, 'reset:closed', 'reset:wiped', 'reset:completed'))(
  "the retried bootstrap uses the operator's key pair after a crash at %s",
  async (point) => {
    await using one = await StoppableCluster.prepare(1, 0);
    const { certificate, privateKey } = await generateKeyPair({
      subject: { organization: 'Example', commonName: 'cluster' },
    });
    const fileOf = (name: string) => join(one.cluster.member(1).stateDir, name);
    await writeFile(fileOf('cluster.crt'), certificate);
    await writeFile(fileOf('cluster.key'), privateKey, { mode: 0o600 });
    one.stops(1).failAt('bootstrap:row-written');
    await one.killAt(1, point, () => one.initialize(1));
    await one.initialize(1);
    expect(await readFile(fileOf('cluster.crt'), 'utf8')).toBe(certificate);
  },
);
