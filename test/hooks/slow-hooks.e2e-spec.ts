/** Hooks that take longer than `timeouts.request`. Each runs for as long as the caller of its operation waits. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { overTls } from '../../scripts/demo/requests.mjs';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import {
  cleanupsOf,
  clear,
  clientOf,
  disksAt,
  forgetData,
  isMember,
  notesOf,
  order,
  program,
  SHORT_TIMEOUT,
  untilNoted,
  untilUninitialized,
} from './hooked-member.js';

/** Runs `operation`, and lets its hook on `member` return only after the request timeout. */
async function withSlow<T>(
  member: Daemon,
  hook: string,
  operation: () => Promise<T>,
  meanwhile = async () => {},
) {
  order(member, hook, 'wait');
  const result = operation();
  await Promise.race([result, untilNoted(member, `${hook} is slow`)]);
  await meanwhile();
  expect(notesOf(member)).not.toContain(`${hook} aborted`);
  order(member, hook);
  await result;
  expect(notesOf(member)).toContain(`${hook} finished`);
  return result;
}

/** Runs `operation`, and leaves while its hook on `member` is running. */
async function expectAborted(
  member: Daemon,
  hook: string,
  operation: (signal: AbortSignal) => Promise<unknown>,
) {
  const caller = new AbortController();
  order(member, hook, 'wait');
  const result = operation(caller.signal);
  await untilNoted(member, `${hook} began`);
  caller.abort();
  await expect(result).rejects.toThrow('aborted');
  await untilNoted(member, `${hook} aborted`);
  order(member, hook);
}

describe('in a cluster', () => {
  let cluster: DaemonCluster;
  let c1: Daemon;
  let c2: Daemon;
  let c3: Daemon;
  let c4: Daemon;

  const remove = (via: Daemon, member: Daemon, options = {}) =>
    clientOf(via).removeClusterMember(member.name, options);
  const names = async () => (await cluster.table()).map(({ name }) => name);

  beforeAll(async () => {
    cluster = await DaemonCluster.form(4, { program, env: SHORT_TIMEOUT });
    [c1, c2, c3, c4] = cluster.members;
  });
  afterEach(async () => {
    for (const member of cluster.members) clear(member);
    const members = await names();
    for (const member of cluster.members.filter(({ name }) => !members.includes(name))) {
      if (!member.isRunning()) await member.start();
      await untilUninitialized(member);
      await forgetData(c1, member);
      await cluster.join(member);
    }
    if ((await cluster.leader()) !== c1) await clientOf(c1).transferLeadership('c1');
    for (const member of cluster.members) clear(member);
  });
  afterAll(() => cluster.close());

  it('a removal waits for preRemove, and the command and the status name the hook', async () => {
    const { code, err } = await withSlow(
      c4,
      'preRemove',
      () => c2.tryControl('cluster', 'remove', 'c4', '--timeout', '10m', '--yes'),
      async () => {
        expect(await c3.control('status')).toMatch(/^c4: +It is running the preRemove hook$/m);
        const { members } = await clientOf(c3).overview();
        expect(members[3]).toMatchObject({ status: 'online', running_hooks: ['preRemove'] });
      },
    );

    expect(err).toMatch(/^Waiting for the preRemove hook on c4\nc4 had the key/);
    expect([code, await names()]).toEqual([0, ['c1', 'c2', 'c3']]);
  });

  it.each([false, true])('a caller that leaves cancels the removal (force: %s)', async (force) => {
    await expectAborted(c4, 'preRemove', (signal) =>
      remove(c2, c4, { signal, force, timeoutMs: 0 }),
    );

    // This removal queues behind the canceled one.
    order(c4, 'preRemove', 'error');
    await expect(remove(c1, c4)).rejects.toThrow('preRemove failed');
    expect([await isMember(c4), cleanupsOf(c4)]).toEqual([true, []]);
  });

  it('a dead member is removed, a machine joins and leadership changes during preRemove', async () => {
    await withSlow(
      c4,
      'preRemove',
      () => remove(c2, c4),
      async () => {
        await c3.kill();
        await remove(c2, c3, { force: true });
        await cluster.until('three voters', (rows) => rows.every(({ role }) => role === 'voter'));
        await c3.start();
        await untilUninitialized(c3);
        await forgetData(c1, c3);
        await cluster.join(c3);
        await clientOf(c1).transferLeadership('c2');
      },
    );

    expect(cleanupsOf(c4)).toEqual(['preRemove of c4, force false']);
    expect(await names()).toEqual(['c1', 'c2', 'c3']);
  });

  it('an ordinary removal waits for the previous one', async () => {
    let second: Promise<unknown> = Promise.resolve();
    await withSlow(
      c4,
      'preRemove',
      async () => {
        const first = remove(c1, c4);
        await untilNoted(c4, 'preRemove began');
        second = remove(c1, c3);
        await first;
      },
      async () => expect(cleanupsOf(c3)).toEqual([]),
    );

    await second;
    expect(await names()).toEqual(['c1', 'c2']);
  });

  it('a removal fails if the member stops responding during preRemove', async () => {
    order(c4, 'preRemove', 'wait');
    const removal = remove(c1, c4, { timeoutMs: 0 });
    await untilNoted(c4, 'preRemove began');

    c4.signal('SIGSTOP');
    await expect(removal).rejects.toThrow(`${c4.address} has not responded for 5000 ms`);
    c4.signal('SIGCONT');

    await untilNoted(c4, 'preRemove aborted');
    expect(await names()).toContain('c4');
  });

  it('a forced removal cancels an ordinary one, and abandons a hook that hangs', async () => {
    order(c4, 'preRemove', 'hang');
    const ordinary = remove(c1, c4).catch(String);
    await untilNoted(c4, 'preRemove began');

    const skipped = await remove(c2, c4, { force: true });

    expect(await ordinary).toContain('"c4" is being removed by force');
    expect(skipped).toEqual([
      { step: 'pre-remove hook', reason: expect.stringContaining('did not finish within 5000 ms') },
    ]);
    expect(notesOf(c4).filter((note) => note === 'preRemove aborted')).toHaveLength(2);
  });

  it.each([
    [
      'command',
      () => c2.control('cluster', 'remove', 'c4', '--force', '--timeout', '10m', '--yes'),
    ],
    ['client', () => remove(c2, c4, { force: true, timeoutMs: 0 })],
  ])('a forced removal gives preRemove the timeout that the %s passes', async (_, operation) => {
    await withSlow<unknown>(c4, 'preRemove', operation);

    expect(cleanupsOf(c4)).toEqual(['preRemove of c4, force true']);
  });

  it.each([1, 2])('a member that removes itself waits for postRemove on c%i', async (number) => {
    const removal = () => remove(c4, c4, { timeoutMs: 600_000 });

    expect(await withSlow(cluster.member(number), 'postRemove', removal)).toEqual([]);
  });

  it('a removal is complete even if its caller leaves during postRemove', async () => {
    await expectAborted(c2, 'postRemove', (signal) => remove(c1, c4, { signal }));

    expect(await names()).toEqual(['c1', 'c2', 'c3']);
  });

  it('a join waits for newMember, and is rolled back if its caller leaves', async () => {
    await remove(c1, c4);
    await untilUninitialized(c4);
    const token = await c1.issueToken('c4');

    await expectAborted(c2, 'newMember', (signal) =>
      clientOf(c4).joinCluster('c4', c4.address, token, { signal }),
    );
    await untilUninitialized(c4);
    expect(await disksAt(c1)).toEqual(['c1', 'c2', 'c3']);
    clear(c2);

    const result = await withSlow(c2, 'newMember', () =>
      c4.tryControl('init', 'c4', c4.address, '--token', token, '--timeout', '10m'),
    );
    expect(result).toMatchObject({ code: 0, out: '' });
    expect(result.err).toContain('Waiting for the newMember hook on c2\n');
  });

  describe('with hooks that hang', () => {
    const hang = (hook: string, ...members: Daemon[]) => {
      for (const member of members) order(member, hook, 'hang');
    };
    async function tokenToRejoin() {
      await remove(c1, c4);
      await untilUninitialized(c4);
      return c1.issueToken('c4');
    }

    it.each([undefined, 0])('a join outlasts newMember (timeout: %s)', async (timeoutMs) => {
      const token = await tokenToRejoin();
      hang('newMember', c1, c2);
      order(c3, 'newMember', 'wait');

      const options = timeoutMs === undefined ? {} : { timeoutMs };
      await clientOf(c4).joinCluster('c4', c4.address, token, options);

      await untilNoted(c3, 'newMember is slow');
      order(c3, 'newMember');
      await untilNoted(c3, 'newMember finished');
      expect(await isMember(c4)).toBe(true);
    });

    it('a join ends within its timeout, at which newMember is aborted', async () => {
      const token = await tokenToRejoin();
      hang('newMember', c1, c2);

      await c4.control('init', 'c4', c4.address, '--token', token, '--timeout', '12s');

      await untilNoted(c2, 'newMember aborted');
      expect(await isMember(c4)).toBe(true);
    });

    it('a join that fails later aborts newMember', async () => {
      const token = await tokenToRejoin();
      hang('newMember', c2);
      order(c4, 'postJoin', 'error');

      await expect(c4.join(token)).rejects.toThrow('postJoin failed');

      await untilNoted(c2, 'newMember aborted');
      await clientOf(c1).revokeJoinToken('c4');
    });

    it.each([[[]], [['--timeout', '4s']]])('a removal outlasts postRemove %j', async (flags) => {
      hang('postRemove', c1, c2);

      const { code, err } = await c3.tryControl('cluster', 'remove', 'c4', ...flags, '--yes');

      expect(err).toContain('not reached: c1 (still running), c2 (still running)\n');
      expect([code, await names()]).toEqual([0, ['c1', 'c2', 'c3']]);
    });

    it('a removal does not wait for the timeout of the previous one', async () => {
      hang('postRemove', c2);
      const caller = new AbortController();
      const first = remove(c1, c4, { timeoutMs: 3_600_000, signal: caller.signal }).catch(String);
      await untilNoted(c2, 'postRemove began');
      order(c2, 'postRemove');

      await remove(c1, c3, { timeoutMs: 30_000 });

      caller.abort();
      await first;
      expect(await names()).toEqual(['c1', 'c2']);
    });

    it('a forced removal ends within a timeout below timeouts.request', async () => {
      hang('preRemove', c4);

      await remove(c2, c4, { force: true, timeoutMs: 4_500 });

      expect(await names()).toEqual(['c1', 'c2', 'c3']);
    });

    it('a shutdown ends within its timeout', async () => {
      hang('databaseClose', c4);

      await c4.control('shutdown', '--timeout', '14s');

      expect(await c4.exit()).toEqual({ code: 0, signal: null });
      await c4.gone();
      await c4.start();
    });
  });

  it('a change of the configuration waits for daemonConfigUpdate', async () => {
    const change = (signal?: AbortSignal) =>
      clientOf(c1).withClient((client) => client.updateDaemonConfig({}, { signal, timeoutMs: 0 }));

    await withSlow(c2, 'daemonConfigUpdate', change);

    clear(c2);
    await expectAborted(c2, 'daemonConfigUpdate', change);
    expect(notesOf(c2)).not.toContain('daemonConfigUpdate finished');
  });

  it('a shutdown waits for databaseClose', async () => {
    await withSlow(c4, 'databaseClose', () => clientOf(c4).shutdown());

    expect(await c4.exit()).toEqual({ code: 0, signal: null });
    await c4.gone();
    await c4.start();
  });
});

describe('on one machine', () => {
  it('a rollback waits for preRemove until its caller leaves', async () => {
    await using cluster = await DaemonCluster.prepare(1, { program, env: SHORT_TIMEOUT });
    const c1 = cluster.member(1);
    await c1.start();
    order(c1, 'postBootstrap', 'error');

    const error = await withSlow(c1, 'preRemove', () => c1.bootstrap().catch(String));
    expect(error).toContain('postBootstrap failed');

    clear(c1);
    order(c1, 'postBootstrap', 'error');
    await expectAborted(c1, 'preRemove', (signal) =>
      clientOf(c1).newCluster('c1', c1.address, { signal }),
    );
    await untilUninitialized(c1);
  });

  it('a route on the pre-init listener waits for its bootstrap, and the status names preInit', async () => {
    const [preInit] = await freeAddresses(1);
    const env = { ...SHORT_TIMEOUT, MICROCLUSTER_READY_TIMEOUT: '5s', TEST_PRE_INIT: preInit };
    await using cluster = await DaemonCluster.prepare(1, { program, env, engine: 'sqlite' });
    const c1 = cluster.member(1);
    await c1.start();
    order(c1, 'preInit', 'wait');

    const response = await withSlow(c1, 'databaseOpen', async () => {
      const body = { name: 'c1', address: c1.address };
      const request = overTls(
        preInit,
        { rejectUnauthorized: false },
        'POST',
        '/1.0/setup',
        body,
        60_000,
      );
      await untilNoted(c1, 'preInit began');
      expect((await c1.tryControl('status')).err).toContain('Waiting for the preInit hook on c1');
      order(c1, 'preInit');
      return request;
    });

    expect([response.status, await isMember(c1)]).toEqual([200, true]);
  });
});
