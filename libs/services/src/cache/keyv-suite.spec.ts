/** Runs Keyv's own tests on the store. The suite has a separate manifest, because it depends on sqlite3. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Test } from '@microcluster/testing';
import { Keyv } from 'keyv';
import * as vitest from 'vitest';
import { installPackages, packagesAreInstalled } from '../../../../scripts/setup/npm-packages.mjs';
import { appModule } from '../services.fixture.js';
import { ClusterCacheModule, ClusterCacheStore } from './index.js';

const folder = join(import.meta.dirname, '../../../../scripts/setup/keyv-suite-package');
if (!packagesAreInstalled(folder)) await installPackages(folder);
const suite = createRequire(join(folder, 'package.json'))('@keyv/test-suite');
let app;

vitest.beforeAll(async () => {
  const imports = [ClusterCacheModule.forRoot({ defaultTtlMs: 600_000 })];
  const module = await Test.createTestingModule(
    { imports: [appModule({ imports })] },
    { bootstrap: true },
  ).compile();
  app = await module.createNestApplication().init();
});
vitest.beforeEach(() => app.get(ClusterCacheStore).clear());
vitest.afterAll(() => app.close());

suite.default(vitest, Keyv, () => app.get(ClusterCacheStore));
suite.keyvIteratorTests(vitest, Keyv, () => app.get(ClusterCacheStore));
