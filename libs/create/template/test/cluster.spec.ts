import { TestCluster } from '@microcluster/testing';
import { describe, expect, it } from 'vitest';
import { AppModule } from '../src/app.module.js';

const notes = { listener: 'web', url: '/notes' };

describe('three members', () => {
  it('keep a note when the leader crashes', async ({ skip }) => {
    skip(process.platform === 'darwin', 'Several members need Linux');

    await TestCluster.use(AppModule, { members: 3 }, async (cluster) => {
      const leader = await cluster.leader();
      await leader.inject({ ...notes, method: 'POST', payload: { text: 'hello' } });

      await cluster.kill(leader.number);

      const next = await cluster.leader();
      expect((await next.inject(notes)).json()).toEqual([{ id: 1, text: 'hello' }]);
    });
  });
});
