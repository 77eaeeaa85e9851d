/** Which machines a member gives a token, on the real tables. */
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { noLeader } from '../../errors/no-leader.js';
import { addPending, openTables, type FixtureTables } from '../records/tables.fixture.js';
import { Admissions } from './admissions.js';

let tables: FixtureTables['tables'];
let admissions: Admissions;
let abandoned: string[];
const clock = { now: () => new Date() };
const reaper = { reportAbandoned: (name: string) => void abandoned.push(name) };

beforeEach(async () => {
  const fixture = await openTables();
  onTestFinished(() => fixture.close());
  ({ tables } = fixture);
  abandoned = [];
  admissions = new Admissions({
    coreTables: fixture.coreTables,
    reaper,
    clock,
    tokenFor: (secret) => secret,
  });
  await tables.formation.create('A');
  await join(1);
});

async function join(host: number): Promise<void> {
  await addPending(tables, host);
  await tables.formation.addMember(`c${host}`);
}

describe('a member', () => {
  it('issues one expiring token per name, however often it is asked', async () => {
    const first = await admissions.request('c2');
    expect(await admissions.request('c2')).toEqual(first);
    const [stored, ...others] = await tables.tokens.list(new Date());
    expect(first).toEqual({ kind: 'token', token: stored?.secret });
    expect({ stored, others }).toMatchObject({
      stored: { expiresAt: expect.any(Date) },
      others: [],
    });
  });

  it('admits one machine at a time only while it is alone', async () => {
    await admissions.request('c2');
    expect(await admissions.request('c3')).toEqual({ kind: 'later', reason: 'c2 joins first' });
    await join(2);
    expect((await admissions.request('c3')).kind).toBe('token');
    expect((await admissions.request('c4')).kind).toBe('token');
  });

  it("does not wait for the machine of an operator's token", async () => {
    const now = new Date();
    await tables.tokens.issue({ name: 'c8', secret: '8', expiresAt: undefined }, now);
    await tables.tokens.issue({ name: 'c9', secret: '9', expiresAt: new Date(+now + 3.6e6) }, now);
    expect((await admissions.request('c2')).kind).toBe('token');
  });

  it('reports an interrupted join to the reaper, and lets it retry once its row is gone', async () => {
    await addPending(tables, 2);
    expect((await admissions.request('c2')).kind).toBe('later');
    expect(abandoned).toEqual(['c2']);
    await tables.members.remove('c2');
    expect((await admissions.request('c2')).kind).toBe('token');
  });

  it('rejects the name of a member, and of a removed member until it is admitted', async () => {
    await join(2);
    expect(await admissions.request('C2')).toEqual({ kind: 'name-taken' });
    await expect(admissions.readmit('c2')).rejects.toThrow('"c2" is a member');
    await tables.members.remove('c2');
    expect(await admissions.request('C2')).toEqual({ kind: 'removed' });
    await expect(admissions.readmit('c3')).rejects.toThrow('not a removed member (removed: c2)');
    await admissions.readmit('C2');
    expect((await admissions.request('c2')).kind).toBe('token');
  });

  it('keeps the first identity of its cluster', async () => {
    await tables.formation.create('B');
    expect(await tables.formation.cluster()).toEqual({ id: 'A', isFormed: false });
  });

  it('asks the machine to wait while there is no leader', async () => {
    const fail = () => Promise.reject(noLeader());
    const leaderless = new Admissions({
      coreTables: { read: fail, write: fail },
      reaper,
      clock,
      tokenFor: String,
    });
    expect(await leaderless.request('c2')).toEqual({
      kind: 'later',
      reason: 'it cannot reach a leader',
    });
  });
});
