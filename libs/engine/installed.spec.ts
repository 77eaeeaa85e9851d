/** Fails when the set-up fell back to the distribution's library, on which most other tests would pass. */
import { findLibrary } from '@microcluster/dqlite';
import { expect, it } from 'vitest';
import { root } from './support/folder.fixture.js';
import { isEngineInstalled } from './cache.mjs';

const ADVICE = 'Run `npm run engine`, or set MICROCLUSTER_LIBDQLITE to test another library';

it.skipIf(process.env['MICROCLUSTER_LIBDQLITE'])(
  'a clone runs on the pinned engine of its recipe',
  async () => {
    expect(await isEngineInstalled(root), ADVICE).toBe(true);
    expect(findLibrary().profile, ADVICE).toMatchObject({ isPinned: true });
  },
);
