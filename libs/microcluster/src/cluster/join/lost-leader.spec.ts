/** Tests the transactions of a join on a database that loses its leader at each statement, including the commit. */
import { X509Certificate } from 'node:crypto';
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  leaderLossEngine,
  type LeaderLossEngine,
} from '../../database/engine/leader-loss-engine.fixture.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { zeroTime } from '../../protocol/time.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { Failpoints } from '../member/failpoints.js';
import { CoreTables } from '../records/core-tables.js';
import { admitMember } from './admit.js';
import { completeJoin } from './complete-join.js';

const SECRET = 'secret';
const VERSIONS = { internal: INTERNAL_VERSION, external: 0 };
const never = new AbortController().signal;
const leader = await generateKeyPair({ commonName: 'c1' });
const joiner = await generateKeyPair({ commonName: 'c2' });

let engine: LeaderLossEngine;
let dataSource: DqliteDataSource;
let coreTables: CoreTables;

beforeEach(open);
afterEach(() => dataSource.destroy());

/** Creates an empty cluster that has issued a token for the joiner. */
async function open(): Promise<void> {
  engine = leaderLossEngine(new SqliteEngine({ file: ':memory:' }));
  dataSource = new DqliteDataSource({ engine, entities: [] });
  await dataSource.initialize();
  await sessionsOf(dataSource)((session) =>
    applyMigrations(session, { external: [], now: new Date() }),
  );
  coreTables = new CoreTables(
    dataSource,
    () => ({ open: true, transactions: true, text: 'Database is online' }),
    60_000,
  );
  await coreTables.write(({ tokens }) =>
    tokens.issue({ name: 'c2', secret: SECRET, expiresAt: undefined }, new Date()),
  );
}

function admission(): Promise<unknown> {
  const request: ClusterMember = {
    name: 'c2',
    address: '127.0.0.1:2',
    // In the form in which the leader parses it from the request.
    certificate: new X509Certificate(joiner.certificate).toString(),
    role: '',
    schema_internal_version: VERSIONS.internal,
    schema_external_version: VERSIONS.external,
    last_heartbeat: zeroTime(),
    status: '',
    extensions: [],
    secret: SECRET,
  };
  const deps = {
    additionalKeyPairs: () => Promise.resolve(new Map()),
    identity: new MemberIdentity({
      name: 'c1',
      address: '127.0.0.1:1',
      server: leader,
      cluster: leader,
    }),
    trust: { byAddress: () => undefined, list: () => [], replace: () => Promise.resolve() },
    upgrades: { versions: VERSIONS, extensions: [] },
    coreTables,
    consistency: { require: () => Promise.resolve() },
    failpoints: new Failpoints(),
    logger: { warn: () => undefined },
  };
  return admitMember(deps, request, never);
}

function completion(certificate = joiner.certificate): Promise<void> {
  return completeJoin(coreTables, certificate, { versions: VERSIONS, extensions: [] });
}

async function statementsOf(work: () => Promise<unknown>): Promise<number> {
  const before = engine.sent;
  await work();
  return engine.sent - before;
}

/** Repeats `work` on fresh clusters, losing the leader at each of its statements in turn. */
async function losingLeaders(
  prepare: () => Promise<unknown>,
  work: () => Promise<unknown>,
  check: (at: number) => Promise<void>,
): Promise<void> {
  await prepare();
  const statements = await statementsOf(work);
  expect(statements).toBeGreaterThan(4);
  for (let at = 1; at <= statements; at += 1) {
    await dataSource.destroy();
    await open();
    await prepare();
    engine.losesAt = engine.sent + at;
    await work();
    engine.losesAt = Infinity;
    await check(at);
  }
}

const rolesOf = async () =>
  (await coreTables.read(({ members }) => members.list())).map(({ name, role }) => [name, role]);
const reservations = (): Promise<unknown[]> =>
  dataSource.query('SELECT name FROM core_token_reservations');

it('an admission succeeds, and reserves the token once', async () => {
  await losingLeaders(
    () => Promise.resolve(),
    admission,
    async (at) => {
      expect([at, await rolesOf()]).toEqual([at, [['c2', 'PENDING']]]);
      expect([at, await reservations()]).toEqual([at, [{ name: 'c2' }]]);
    },
  );
});

it('the last step of a join succeeds, and spends the token', async () => {
  await losingLeaders(admission, completion, async (at) => {
    expect([at, await reservations()]).toEqual([at, []]);
  });
});

it.each([
  ['without its last newline', joiner.certificate.trimEnd()],
  ['with CRLF line endings', joiner.certificate.replaceAll('\n', '\r\n')],
  ['with the certificate of its issuer', joiner.certificate + leader.certificate],
  ['with text before it', `subject=CN = c2\n${joiner.certificate}`],
])("a join succeeds with an operator's certificate %s", async (_, certificate) => {
  await admission();
  await completion(certificate);
  expect(await reservations()).toEqual([]);
});
