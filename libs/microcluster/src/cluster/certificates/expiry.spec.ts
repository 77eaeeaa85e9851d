import type { LoggerService } from '@nestjs/common';
import { describe, expect, it } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { dateFaults, expiryWarnings, logExpiry } from './expiry.js';

const now = new Date('2026-06-01T00:00:00Z');
const DAY_MS = 86_400_000;
/** The expiry date of a certificate that was generated at {@link now}. */
const end = new Date(now.getTime() - 60_000 + 3650 * DAY_MS);
const daysBefore = (days: number): Date => new Date(end.getTime() - days * DAY_MS);

describe('expiryWarnings', () => {
  it('names certificates in their last 30 days, the most urgent first', async () => {
    const { certificate } = await generateKeyPair({ commonName: 'c1', validDays: 3650, now });
    expect(expiryWarnings([{ name: 'a', certificate }], daysBefore(30))).toEqual([]);
    expect(expiryWarnings([{ name: 'a', certificate }], daysBefore(29))).toEqual([
      { name: 'a', expires: end, days: 29 },
    ]);
    const younger = await generateKeyPair({
      commonName: 'c2',
      validDays: 3650,
      now: new Date('2026-06-02'),
    });
    const both = [
      { name: 'b', certificate: younger.certificate },
      { name: 'a', certificate },
    ];
    expect(expiryWarnings(both, daysBefore(-1)).map(({ name, days }) => [name, days])).toEqual([
      ['a', -1],
      ['b', -1 + 1],
    ]);
  });
});

describe('dateFaults', () => {
  it('reports the file, the date, the local time and a remedy for each invalid certificate', async () => {
    const { certificate } = await generateKeyPair({ commonName: 'c1', validDays: 3650, now });
    const presented = ['server', 'cluster', 'metrics'].map((name) => ({
      name,
      certificate,
      file: `/state/${name}.crt`,
    }));

    expect(dateFaults(presented, now)).toEqual([]);
    const faults = dateFaults(presented, daysBefore(-1));
    expect(faults.map(({ kind }) => kind)).toEqual(['expired', 'expired', 'expired']);
    expect(faults[0]?.problem).toBe(
      'the certificate /state/server.crt expired on 2036-05-28T23:59:00.000Z, and the clock of this machine says 2036-05-29T23:59:00.000Z',
    );
    expect(faults.map(({ todo }) => todo)).toEqual([
      expect.stringContaining('run microctl doctor'),
      expect.stringContaining(
        'put the same new cluster.crt and cluster.key into the state directory of every member',
      ),
      'run microctl certificates set metrics CERTIFICATE KEY',
    ]);
    const [early] = dateFaults(presented, new Date('1970-01-01T00:00:05Z'));
    expect(early).toMatchObject({
      kind: 'not-yet-valid',
      problem:
        'the certificate /state/server.crt is valid only from 2026-03-03T00:00:00.000Z, and the clock of this machine says 1970-01-01T00:00:05.000Z',
      todo: 'set the clock',
    });
  });
});

describe('logExpiry', () => {
  it('logs an error for an expired certificate, and a warning for one that expires soon', async () => {
    const old = await generateKeyPair({ commonName: 'c1', validDays: 3650, now });
    const younger = await generateKeyPair({
      commonName: 'c1',
      validDays: 3650,
      now: new Date(now.getTime() + 10 * DAY_MS),
    });
    const lines: object[] = [];
    const note = (line: object): void => void lines.push(line);
    const logger: LoggerService = { log: note, error: note, warn: note };

    logExpiry(
      [
        { name: 'server', certificate: younger.certificate, file: '/state/server.crt' },
        { name: 'cluster', certificate: old.certificate, file: '/state/cluster.crt' },
      ],
      daysBefore(-1),
      logger,
    );

    expect(lines).toMatchObject([
      { event: 'certificate-expired', certificate: 'cluster', problem: expect.any(String) },
      { event: 'certificate-expires-soon', certificate: 'server', days: 9 },
    ]);
  });
});
