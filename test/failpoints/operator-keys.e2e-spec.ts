/** An operator supplies the cluster key pair, the bootstrap fails, and the daemon crashes during the rollback. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { Logger } from '@nestjs/common';
import { FAILPOINTS_BY_OPERATION } from '@microcluster/nest/testing-seam';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { pointsOf } from './points.js';
import { FailpointCluster } from './failpoint-cluster.js';

beforeAll(() => {
  Logger.overrideLogger(false);
});

it.each(pointsOf(FAILPOINTS_BY_OPERATION.reset, 'reset:closed', 'reset:wiped', 'reset:completed'))(
  "the retried bootstrap uses the operator's key pair after a crash at %s",
  async (point) => {
    await using single = await FailpointCluster.prepare(1, 0);
    const { certificate, privateKey } = await generateKeyPair({
      subject: { organization: 'Example', commonName: 'cluster' },
    });
    const fileOf = (name: string) => join(single.cluster.member(1).stateDir, name);
    await writeFile(fileOf('cluster.crt'), certificate);
    await writeFile(fileOf('cluster.key'), privateKey, { mode: 0o600 });
    single.failpoints(1).failAt('bootstrap:row-written');
    await single.killAt(1, point, () => single.initialize(1));
    await single.initialize(1);
    expect(await readFile(fileOf('cluster.crt'), 'utf8')).toBe(certificate);
  },
);
