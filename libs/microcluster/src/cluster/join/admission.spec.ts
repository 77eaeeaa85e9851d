/** Tests admission, and how little work an unauthenticated request causes. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DqliteError } from '@microcluster/dqlite';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { zeroTime } from '../../protocol/time.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { Failpoints } from '../member/failpoints.js';
import type { Tables } from '../records/core-tables.js';
import { MembershipQueue } from '../records/membership-queue.js';
import { openTables, type FixtureTables } from '../records/tables.fixture.js';
import { admit, type AdmissionDeps } from './admit.js';

const ADDRESS = '10.0.0.1:8443';
const SECRET = 'ab'.repeat(32);
const NOT_FOUND = { status: 404, message: 'CoreTokenRecord not found' };
const signal = new AbortController().signal;

let database: FixtureTables;
let tables: Tables;
let deps: AdmissionDeps;
let checks: number;
/** The members that were propagated to all trust stores. */
let trusted: string[];

beforeEach(async () => {
  database = await openTables();
  ({ tables } = database);
  await tables.tokens.issue({ name: 'c2', secret: SECRET, expiresAt: undefined }, new Date());
  checks = 0;
  trusted = [];
  deps = {
    runtime: { opened: { leader: async () => ADDRESS } },
    peers: { with: () => Promise.reject(new Error('unexpected call to a peer')) },
    propagation: { add: async (member) => void trusted.push(member.name) },
    queue: new MembershipQueue(0),
    additionalKeyPairs: async () => new Map(),
    identity: new MemberIdentity({
      name: 'c1',
      address: ADDRESS,
      server: await generateKeyPair(),
      cluster: await generateKeyPair(),
    }),
    trust: { byAddress: () => undefined, list: () => [], replace: async () => undefined },
    upgrades: { versions: { internal: 6, external: 0 }, extensions: ['items'] },
    coreTables: database.coreTables,
    consistency: {
      // The error message names all members.
      require: async () => {
        checks += 1;
        throw new MicroclusterError('FAILED', { reason: 'c1, c2 and c3 disagree' });
      },
    },
    failpoints: new Failpoints(),
    logger: { warn: () => undefined },
  };
});
afterEach(() => database.close());

async function joiner(more: Partial<ClusterMember> = {}): Promise<ClusterMember> {
  const { certificate } = await generateKeyPair({ commonName: 'c2' });
  return {
    name: 'c2',
    address: '10.0.0.2:8443',
    certificate,
    role: '',
    schema_internal_version: 6,
    schema_external_version: 0,
    last_heartbeat: zeroTime(),
    status: '',
    extensions: ['items'],
    secret: SECRET,
    ...more,
  };
}

describe('a join request with an invalid secret', () => {
  it.each(['', 'cd'.repeat(32), 'c2', "' OR 1=1 --"])(
    'costs only a token lookup: %j',
    async (secret) => {
      await expect(admit(deps, await joiner({ secret }), signal)).rejects.toMatchObject(NOT_FOUND);
      expect(checks).toBe(0);
    },
  );

  it('causes no leader discovery and is not forwarded', async () => {
    const calls: string[] = [];
    deps = {
      ...deps,
      runtime: {
        opened: {
          leader: async () => {
            calls.push('leader lookup');
            return '10.0.0.9:8443';
          },
        },
      },
      peers: {
        with: async (address) => {
          calls.push(address);
          throw new MicroclusterError('FAILED', { reason: 'the leader has decided' });
        },
      },
    };
    const impostor = await joiner({ secret: 'cd'.repeat(32) });
    await expect(admit(deps, impostor, signal)).rejects.toMatchObject(NOT_FOUND);
    expect(calls).toEqual([]);
    await expect(admit(deps, await joiner(), signal)).rejects.toThrow('the leader has decided');
    expect(calls).toEqual(['leader lookup', '10.0.0.9:8443']);
  });

  it('gets a no-leader error that does not reveal the members', async () => {
    const servers = '10.0.0.1:8443, 10.0.0.2:8443';
    const lost = new DqliteError('NO_LEADER', { servers, reason: 'no server responded' });
    deps = { ...deps, coreTables: { ...deps.coreTables, read: () => Promise.reject(lost) } };
    await expect(admit(deps, await joiner(), signal)).rejects.toMatchObject({
      status: 503,
      message:
        'This member cannot reach a leader; try again in a few seconds. If this persists, it may be cut off from the others: run "microctl doctor" here and on another member',
    });
  });

  it('reveals no versions and no members', async () => {
    const other = await joiner({ secret: 'cd'.repeat(32), schema_internal_version: 1 });
    await expect(admit(deps, other, signal)).rejects.toMatchObject(NOT_FOUND);
  });

  it('is rejected without entering the membership queue', async () => {
    let end: (() => void) | undefined;
    const busy = deps.queue.run(
      () =>
        new Promise<void>((resolve) => {
          end = resolve;
        }),
      signal,
    );
    const impostor = await joiner({ secret: 'cd'.repeat(32) });
    await expect(admit(deps, impostor, signal)).rejects.toMatchObject(NOT_FOUND);
    end?.();
    await busy;
  });
});

describe('a join request with a valid token', () => {
  it("is rejected immediately if the joiner's clock is ahead or far behind", async () => {
    for (const years of [1, -11]) {
      const now = new Date(Date.now() + years * 365 * 24 * 3_600_000);
      const { certificate } = await generateKeyPair({ commonName: 'c2', validDays: 3650, now });
      await expect(admit(deps, await joiner({ certificate }), signal)).rejects.toMatchObject({
        message: expect.stringMatching(
          /^The certificate of "c2" is valid from .*; check the clocks/,
        ),
      });
    }
    expect(checks).toBe(0);
  });

  it('gets the reason why it cannot be admitted now', async () => {
    await expect(admit(deps, await joiner(), signal)).rejects.toMatchObject({
      message: 'c1, c2 and c3 disagree',
    });
    expect(checks).toBe(1);
  });

  it('is admitted, and all members trust the joiner before it gets the response', async () => {
    deps = { ...deps, consistency: { require: async () => undefined } };
    const response = await admit(deps, await joiner(), signal);
    expect(response.trusted_member.name).toBe('c1');
    expect((await tables.members.list()).map(({ name }) => name)).toEqual(['c2']);
    expect(trusted).toEqual(['c2']);
  });
});
