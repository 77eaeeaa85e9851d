/** Who asks to be admitted, and what it costs the members that it is not. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DqliteError } from '@microcluster/dqlite';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { zeroTime } from '../../protocol/time.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { Failpoints } from '../member/failpoints.js';
import type { Tables } from '../records/cluster-records.js';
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
let looks: number;
/** Whom all members were told to trust. */
let trusted: string[];

beforeEach(async () => {
  database = await openTables();
  ({ tables } = database);
  await tables.tokens.issue({ name: 'c2', secret: SECRET, expiresAt: undefined }, new Date());
  looks = 0;
  trusted = [];
  deps = {
    runtime: { opened: { leader: async () => ADDRESS } },
    peers: { with: () => Promise.reject(new Error('nobody else is asked')) },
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
    schema: { versions: { internal: 6, external: 0 }, extensions: ['items'] },
    records: database.records,
    consistency: {
      // The text of a failure names all members.
      require: async () => {
        looks += 1;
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

describe('a stranger that asks to be admitted', () => {
  it.each(['', 'cd'.repeat(32), 'c2', "' OR 1=1 --"])(
    'costs the members nothing but a look for its secret: %j',
    async (secret) => {
      await expect(admit(deps, await joiner({ secret }), signal)).rejects.toMatchObject(NOT_FOUND);
      expect(looks).toBe(0);
    },
  );

  it('sets off no search for the leader and no request to it, whichever member it asks', async () => {
    const asked: string[] = [];
    deps = {
      ...deps,
      runtime: {
        opened: {
          leader: async () => {
            asked.push('who leads');
            return '10.0.0.9:8443';
          },
        },
      },
      peers: {
        with: async (address) => {
          asked.push(address);
          throw new MicroclusterError('FAILED', { reason: 'the leader has decided' });
        },
      },
    };
    const stranger = await joiner({ secret: 'cd'.repeat(32) });
    await expect(admit(deps, stranger, signal)).rejects.toMatchObject(NOT_FOUND);
    expect(asked).toEqual([]);
    await expect(admit(deps, await joiner(), signal)).rejects.toThrow('the leader has decided');
    expect(asked).toEqual(['who leads', '10.0.0.9:8443']);
  });

  it('hears without the names of members that nobody leads', async () => {
    const servers = '10.0.0.1:8443, 10.0.0.2:8443';
    const lost = new DqliteError('NO_LEADER', { servers, reason: 'no server answered' });
    deps = { ...deps, records: { ...deps.records, read: () => Promise.reject(lost) } };
    await expect(admit(deps, await joiner(), signal)).rejects.toMatchObject({
      status: 503,
      message: 'The cluster has no leader at the moment; try again in a few seconds',
    });
  });

  it('learns no versions and no members', async () => {
    const other = await joiner({ secret: 'cd'.repeat(32), schema_internal_version: 1 });
    await expect(admit(deps, other, signal)).rejects.toMatchObject(NOT_FOUND);
  });

  it('is answered while joiners wait for their turn, and lengthens no queue', async () => {
    let end: (() => void) | undefined;
    const busy = deps.queue.run(
      () =>
        new Promise<void>((resolve) => {
          end = resolve;
        }),
      signal,
    );
    const stranger = await joiner({ secret: 'cd'.repeat(32) });
    await expect(admit(deps, stranger, signal)).rejects.toMatchObject(NOT_FOUND);
    end?.();
    await busy;
  });
});

describe('the holder of a token', () => {
  it('hears at once that its clock is ahead, or far behind', async () => {
    for (const years of [1, -11]) {
      const now = new Date(Date.now() + years * 365 * 24 * 3_600_000);
      const { certificate } = await generateKeyPair({ commonName: 'c2', now });
      await expect(admit(deps, await joiner({ certificate }), signal)).rejects.toMatchObject({
        message: expect.stringMatching(
          /^The certificate of "c2" is valid from .*; check the clocks/,
        ),
      });
    }
    expect(looks).toBe(0);
  });

  it('is told why it cannot be admitted now', async () => {
    await expect(admit(deps, await joiner(), signal)).rejects.toMatchObject({
      message: 'c1, c2 and c3 disagree',
    });
    expect(looks).toBe(1);
  });

  it('is admitted, and trusted by all members before it hears of that', async () => {
    deps = { ...deps, consistency: { require: async () => undefined } };
    const answer = await admit(deps, await joiner(), signal);
    expect(answer.trusted_member.name).toBe('c1');
    expect((await tables.members.list()).map(({ name }) => name)).toEqual(['c2']);
    expect(trusted).toEqual(['c2']);
  });
});
