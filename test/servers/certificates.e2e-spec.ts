/**
 * Rotates certificates on three real members: with invalid input, under load, and with a member offline. Each test
 * continues from the state of the previous one.
 */
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { fingerprintOf } from '../../libs/microcluster/src/state/certificates/inspect.js';
import { eventually } from '../support/eventually.js';
import { Load } from './load.js';
import { Members, digestOf, presentedAt, type Member } from './members.js';

const TIMEOUT_MS = 120_000;

let members: Members;
let first: Member;
let second: Member;
let third: Member;

beforeAll(async () => {
  members = await Members.prepare(3, ['metrics-api'], (addresses) => addresses);
  [first, second, third] = [members.member(1), members.member(2), members.member(3)];
});
afterAll(() => members[Symbol.asyncDispose]());

async function pair(commonName: string) {
  const { certificate, privateKey } = await generateKeyPair({ commonName });
  return {
    body: { cert: certificate, key: privateKey },
    certificate,
    fingerprint: fingerprintOf(certificate),
  };
}

const replace = ({ daemon }: Member, name: string, body: unknown) =>
  daemon.request('PUT', `/core/1.0/cluster/certificates/${name}`, body);

function eventuallyShows(address: string, fingerprint: string): Promise<void> {
  return eventually(`the new certificate at ${address}`, TIMEOUT_MS, async () => {
    expect((await presentedAt(address)).fingerprint).toBe(fingerprint);
  });
}

describe('the cluster certificate of a new cluster', () => {
  it('is used by joining members, and persists across a restart', async () => {
    const before = await pair('from-the-start');
    const next = await pair('rotated');
    await first.daemon.start();
    expect((await replace(first, 'cluster', before.body)).status).toBe(200);
    await first.daemon.control('init', 'c1', first.daemon.address, '--bootstrap');
    expect((await presentedAt(first.daemon.address)).fingerprint).toBe(before.fingerprint);
    expect((await replace(first, 'cluster', next.body)).status).toBe(200);
    await first.daemon.kill();
    await first.daemon.start();
    expect((await presentedAt(first.daemon.address)).fingerprint).toBe(next.fingerprint);

    await Promise.all([second.daemon.start(), third.daemon.start()]);
    const token = (await first.daemon.control('tokens', 'add', 'c2')).trim();
    await second.daemon.joinByCommand(token);
    expect((await presentedAt(second.daemon.address)).fingerprint).toBe(next.fingerprint);
    await third.daemon.join(await second.daemon.issueToken('c3'));
  });
});

describe('an unusable key pair', () => {
  it('is rejected before any member changes a file', async () => {
    const digests = () => Promise.all(members.all.map(digestOf));
    const before = await digests();
    const good = (await pair('cluster')).body;
    const other = (await pair('cluster')).body;
    const old = await generateKeyPair({
      commonName: 'cluster',
      validDays: 3650,
      now: new Date('2001-01-01'),
    });
    const cases: readonly (readonly [string, string, unknown, number, string])[] = [
      [
        'no PEM',
        'cluster',
        { ...good, cert: 'x' },
        400,
        'Certificate must be base64 encoded PEM certificate',
      ],
      [
        'no key',
        'cluster',
        { ...good, key: '' },
        400,
        'Private key must be base64 encoded PEM key',
      ],
      ['no CA', 'cluster', { ...good, ca: 'x' }, 400, 'CA must be base64 encoded PEM key'],
      [
        'another key',
        'cluster',
        { ...good, key: other.key },
        400,
        'Failed to load TLS certificate "cluster": the private key does not belong to the certificate',
      ],
      [
        'too old',
        'cluster',
        { cert: old.certificate, key: old.privateKey },
        400,
        'Failed to load TLS certificate "cluster": it is valid from',
      ],
      ['a path', '..%2Fcluster', good, 400, 'Certificate name cannot be a path'],
      ['unknown', 'nobody', good, 400, 'No matching additional server found for "nobody"'],
      [
        'on the Core API',
        'extend-core-api',
        good,
        400,
        'No matching additional server found for "extend-core-api"',
      ],
      [
        'of the member',
        'server',
        good,
        500,
        'Cannot replace server certificate after initialization',
      ],
    ];
    for (const [what, name, body, status, text] of cases) {
      const response = await replace(first, name, body);
      expect([what, response.status, response.error.slice(0, text.length)]).toEqual([
        what,
        status,
        text,
      ]);
    }
    expect(await digests()).toEqual(before);
  });
});

describe('the cluster certificate', () => {
  it('is rotated under load without a failed request, and an offline member catches up', async () => {
    const next = await pair('rotated');
    const old = await first.daemon.file('cluster.crt');
    await third.daemon.kill();
    await using load = await Load.on(second.daemon, [old, next.certificate]);
    await load.until(20);

    const response = await replace(first, 'cluster', next.body);
    expect(response.status).toBe(200);
    expect(Object.keys(membersIn(response.metadata))).toEqual(['c3']);
    for (const { daemon } of [first, second]) {
      expect((await presentedAt(daemon.address)).fingerprint).toBe(next.fingerprint);
      expect(await daemon.file('cluster.crt')).toBe(next.certificate);
    }
    expect((await presentedAt(first.addresses['metrics-api'] ?? '')).fingerprint).toBe(
      next.fingerprint,
    );
    await load.until(load.successes + 40);
    expect(load.failures).toEqual([]);

    expect((await presentedAfterStart(third)).fingerprint).toBe(next.fingerprint);
    await eventually('all members to drop the old certificate', TIMEOUT_MS, async () => {
      for (const member of members.all) {
        expect(Object.keys(await digestOf(member))).not.toContain('cluster.previous');
      }
    });
    await load.until(load.successes + 20);
    expect(load.failures).toEqual([]);
    const rows = await third.daemon.request('GET', '/core/1.0/cluster');
    expect(rows.metadata).toMatchObject([
      { status: 'ONLINE' },
      { status: 'ONLINE' },
      { status: 'ONLINE' },
    ]);
  });
});

describe('a member whose disk is full', () => {
  it('does not block a rotation of the cluster certificate, and catches up when it has space', async () => {
    const next = await pair('rotated');
    // A directory at this path makes the write fail, as a full disk would.
    const full = join(second.daemon.stateDir, 'cluster.announced');
    await mkdir(full);
    const response = await replace(first, 'cluster', next.body);
    expect(response).toMatchObject({ status: 200 });
    expect(Object.keys(membersIn(response.metadata))).toEqual(['c2']);
    await rm(full, { recursive: true });
    await eventuallyShows(second.daemon.address, next.fingerprint);
  });
});

describe('the certificate of an additional server', () => {
  it('does not block a rotation of the cluster certificate while its files are being replaced manually', async () => {
    const { daemon, addresses } = first;
    const metrics = addresses['metrics-api'] ?? '';
    const before = (await presentedAt(metrics)).fingerprint;
    const next = await pair('rotated');
    const half = await pair('metrics');
    await writeFile(join(daemon.stateDir, 'certificates', 'metrics-api.crt'), half.certificate);

    const response = await replace(first, 'cluster', next.body);

    expect([response.status, membersIn(response.metadata)]).toEqual([200, {}]);
    expect((await presentedAt(daemon.address)).fingerprint).toBe(next.fingerprint);
    expect((await presentedAt(metrics)).fingerprint).toBe(before);
  });

  it('is rotated on all members, and on offline ones when they return', async () => {
    const next = await pair('metrics.example');
    await third.daemon.kill();
    const response = await replace(first, 'metrics-api', next.body);
    expect([response.status, response.error]).toEqual([200, '']);
    expect(Object.keys(membersIn(response.metadata))).toEqual(['c3']);
    for (const { addresses } of [first, second]) {
      expect((await presentedAt(addresses['metrics-api'] ?? '')).fingerprint).toBe(
        next.fingerprint,
      );
    }
    expect((await presentedAt(first.daemon.address)).fingerprint).not.toBe(next.fingerprint);
    await third.daemon.start();
    await eventuallyShows(third.addresses['metrics-api'] ?? '', next.fingerprint);
  });
});

/** Starts a member that still has the old certificate, and returns the one that it presents once it is ready. */
async function presentedAfterStart({ daemon }: Member) {
  await daemon.start();
  return presentedAt(daemon.address);
}

function membersIn(metadata: unknown): object {
  const members: unknown =
    typeof metadata === 'object' && metadata !== null ? Reflect.get(metadata, 'members') : {};
  return typeof members === 'object' && members !== null ? members : {};
}
