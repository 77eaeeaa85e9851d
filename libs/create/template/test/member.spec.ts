import { TestCluster } from '@microcluster/testing';
import { describe, expect, it } from 'vitest';
import { AppModule } from '../src/app.module.js';

const url = '/1.0/member';

describe('the extension of the Core API', () => {
  it('responds before and after the bootstrap, but only to trusted callers', async () => {
    await TestCluster.use(AppModule, { members: 1, form: false }, async (cluster) => {
      const member = cluster.member(1);
      const before = await member.inject({ url, listener: 'unix' });
      expect(before.json()).toMatchObject({ metadata: { databaseOpen: false } });

      await cluster.bootstrap(1);

      const after = await member.inject({ url, listener: 'core', peer: 'trusted' });
      expect(after.json()).toMatchObject({ metadata: { databaseOpen: true } });
      const untrusted = await member.inject({ url, listener: 'core', peer: 'untrusted' });
      expect(untrusted.statusCode).toBe(403);
      expect((await member.inject({ url, listener: 'web' })).statusCode).toBe(404);
    });
  });
});
