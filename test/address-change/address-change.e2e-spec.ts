/** Members restart with other addresses while the cluster grows from one member to five, and a client writes. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { MicroclusterClient } from '@microcluster/nest/client';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { pointsOf } from '../failpoints/points.js';
import { eventually } from '../support/eventually.js';
import { lostWrites, Writer } from '../support/writer.js';
import { Machines, TIMEOUT_MS, type Machine } from './machines.js';

/** Keeps the log short, because each new voter needs all of it. */
const WRITE_PAUSE_MS = 50;

let machines: Machines;
let writer: Writer;
let tests = 0;
const acknowledged: string[] = [];

beforeAll(async () => {
  machines = await Machines.create();
  await machines.growTo(1);
});
afterAll(() => machines.close());

beforeEach(async () => {
  // The control socket of a machine stays the same across restarts.
  writer = new Writer(member(1).daemon, `test${(tests += 1)}`, WRITE_PAUSE_MS);
  await Promise.all([writer.progress(3), machines.settled()]);
});
afterEach(() => writer.stop());

/** Waits until the cluster has settled, and returns the acknowledged writes of all tests that any member lacks. */
async function lostOnceSettled(): Promise<string[]> {
  await machines.settled();
  await writer.progress(3);
  await writer.stop();
  acknowledged.push(...writer.acknowledged);
  const lost = machines.members.map(({ daemon }) => lostWrites(daemon, acknowledged));
  return (await Promise.all(lost)).flat();
}

function member(number: number): Machine {
  const machine = machines.members[number - 1];
  if (machine === undefined) throw new Error(`there is no member ${number}`);
  return machine;
}

/** The leader and two followers. */
async function roles(): Promise<readonly [Machine, Machine, Machine]> {
  const [leader, second, third] = await machines.byLeadership();
  if (second === undefined || third === undefined) throw new Error('there are too few members');
  return [leader, second, third];
}

async function move(machine: Machine, address?: string): Promise<void> {
  await machine.daemon.kill();
  await machine.at(address ?? (await freeAddress())).start();
}

/** Starts the machine at a new address, and returns its log once it has failed. */
async function failsToMove(machine: Machine): Promise<string> {
  machine.at(await freeAddress()).spawn();
  expect(await machine.daemon.exit()).toMatchObject({ code: 1 });
  return machine.daemon.log(3);
}

/** The row IDs, names and certificates. */
async function identities(): Promise<unknown> {
  const query = 'SELECT id, name, certificate FROM core_cluster_members ORDER BY id';
  const response = await member(1).daemon.request('POST', '/core/internal/sql', { query });
  expect(response.status).toBe(200);
  return response.metadata;
}

describe('one member', () => {
  it('moves by itself, and a copy of it cannot move while it runs', async () => {
    const original = member(1);
    await original.daemon.kill();
    await original.at(await freeAddress()).start();
    await original.daemon.stop();
    const copy = await machines.copy(original);
    await original.daemon.start();
    expect(await failsToMove(copy)).toContain(`it is still running at ${original.address}`);
    expect(await lostOnceSettled()).toEqual([]);
  });
});

describe('two members', () => {
  beforeAll(() => machines.growTo(2));

  it('lets the only voter move while the stand-by is offline, and then the stand-by', async () => {
    const [voter, standBy] = [member(1), member(2)];
    await standBy.daemon.kill();
    await move(voter);
    await writer.progress(3);
    await standBy.daemon.start();
    await eventually('the end of the move', TIMEOUT_MS, () => {
      expect(existsSync(join(voter.stateDir, 'moving.json'))).toBe(false);
    });
    await move(standBy);
    expect(await lostOnceSettled()).toEqual([]);
  });
});

describe('three members', () => {
  beforeAll(() => machines.growTo(3));

  it('moves a killed leader, keeps its identity, and publishes an event', async () => {
    const [leader, follower] = await roles();
    const [before, from] = [await identities(), leader.address];
    const client = new MicroclusterClient({ socketPath: follower.daemon.socketPath });
    const event = (async () => {
      for await (const it of client.events()) if (it.type === 'address-changed') return it;
      return undefined;
    })();
    await move(leader);
    expect(await event).toMatchObject({ member: leader.name, from, to: leader.address });
    expect(await leader.daemon.log(1_000)).toContain('address-changed');
    expect(await identities()).toEqual(before);
    expect(await lostOnceSettled()).toEqual([]);
  });

  it('changes an IP to a host name, and then rejects a copy that was made before', async () => {
    const [, mover] = await roles();
    await mover.daemon.kill();
    const copy = await machines.copy(mover);
    await move(mover, mover.address.replace('127.0.0.1', 'localhost'));
    await mover.daemon.kill();
    expect(await failsToMove(copy)).toContain('this state directory is an outdated copy');
    await mover.daemon.start();
    expect(await lostOnceSettled()).toEqual([]);
  });

  it('changes nothing while it cannot move, and starts at its old address again', async () => {
    const [leader, mover, other] = await roles();
    const [from, records] = [mover.address, await mover.records()];
    await mover.daemon.kill();
    mover.at(await freeAddress(), { MICROCLUSTER_LISTEN_ADDRESS: await freeAddress() }).spawn();
    await mover.delayed(`"${leader.name}" cannot reach it there`);
    await other.daemon.kill();
    expect(await mover.delayed('have no quorum without it')).toMatch(/cluster edit.*host names/);
    expect(await mover.daemon.stop()).toMatchObject({ code: 0 });
    expect(await mover.records()).toEqual(records);
    await mover.at(from).start();
    await other.daemon.start();
    expect(await lostOnceSettled()).toEqual([]);
  });

  it.each(
    pointsOf(
      ['move:requested', 'move:accepted', 'move:switched', 'move:announced'],
      'move:accepted',
    ),
  )('completes a move after the mover is killed at %s', async (point) => {
    const [, mover] = await roles();
    await mover.daemon.kill();
    await mover.killAt(point);
    mover.at(await freeAddress()).spawn();
    expect(await mover.daemon.exit()).toMatchObject({ signal: 'SIGKILL' });
    await mover.daemon.gone();
    await mover.daemon.start();
    expect(await lostOnceSettled()).toEqual([]);
  });

  const onLeader = ['move:checked', 'move:recorded', 'move:added', 'move:retired'] as const;

  it.each(pointsOf(onLeader))(
    'completes a move after the leader is killed at %s',
    async (point) => {
      const [leader, mover] = await roles();
      await mover.daemon.kill();
      await leader.killAt(point);
      mover.at(await freeAddress()).spawn();
      expect(await leader.daemon.exit()).toMatchObject({ signal: 'SIGKILL' });
      await leader.daemon.gone();
      await Promise.all([leader.daemon.start(), mover.ready()]);
      expect(await lostOnceSettled()).toEqual([]);
    },
  );

  it.each(pointsOf(onLeader, 'move:retired'))(
    'returns to the old address after the leader is killed at %s',
    async (point) => {
      const [leader, mover] = await roles();
      const from = mover.address;
      await mover.daemon.kill();
      await leader.killAt(point);
      mover.at(await freeAddress()).spawn();
      expect(await leader.daemon.exit()).toMatchObject({ signal: 'SIGKILL' });
      await Promise.all([leader.daemon.gone(), mover.daemon.kill()]);
      await Promise.all([leader.daemon.start(), mover.at(from).start()]);
      expect(await lostOnceSettled()).toEqual([]);
    },
  );

  it('keeps a removed member out', async () => {
    const removed = member(3);
    await removed.daemon.stop();
    await member(1).daemon.control('cluster', 'remove', removed.name, '--force', '--yes');
    machines.members.pop();
    await removed.at(await freeAddress()).start();
    expect(await removed.daemon.log(1_000)).toContain('removed-while-away');
    expect(await readdir(removed.stateDir)).not.toContain('moving.json');
    expect(await lostOnceSettled()).toEqual([]);
  });
});

// Five daemons take too long for every run. `move-model.spec.ts` always covers swaps.
describe.runIf(process.env['ALL_FAILPOINTS'] === '1')('five members', () => {
  beforeAll(() => machines.growTo(5));

  it('lets two members swap addresses while a third is offline', async () => {
    const byName = await machines.settled();
    const [standBy, offline] = machines.members.filter(({ name }) => byName[name] !== 'voter');
    const [, ...followers] = await machines.byLeadership();
    const voter = followers.find(({ name }) => byName[name] === 'voter');
    if (!standBy || !offline || !voter) throw new Error(JSON.stringify(byName));
    const [first, second] = [standBy.address, voter.address];
    await Promise.all([standBy, offline, voter].map(({ daemon }) => daemon.kill()));
    standBy.at(second).spawn();
    await standBy.delayed(`that address belongs to the member "${voter.name}"`);
    await Promise.all([voter.at(first).start(), standBy.ready()]);
    await offline.daemon.start();
    expect(await lostOnceSettled()).toEqual([]);
  });

  it.each(['move:vacated', 'move:recorded'] as const)(
    'completes a swap after the leader is killed at %s',
    async (point) => {
      const byName = await machines.settled();
      const [leader] = await roles();
      const [one, other] = machines.members.filter(({ name }) => byName[name] !== 'voter');
      if (!one || !other) throw new Error(JSON.stringify(byName));
      const [first, second] = [one.address, other.address];
      await Promise.all([one.daemon.kill(), other.daemon.kill(), leader.killAt(point)]);
      one.at(second).spawn();
      other.at(first).spawn();
      expect(await leader.daemon.exit()).toMatchObject({ signal: 'SIGKILL' });
      await leader.daemon.gone();
      await Promise.all([leader.daemon.start(), one.ready(), other.ready()]);
      expect(await lostOnceSettled()).toEqual([]);
    },
  );
});
