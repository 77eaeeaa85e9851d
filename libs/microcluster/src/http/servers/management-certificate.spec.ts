import { X509Certificate } from 'node:crypto';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { isWithinValidity } from '../../state/certificates/inspect.js';
import { loadAdditionalKeyPairs, writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { wipeState } from '../../state/wipe.js';
import { managementKeyPair } from './management-certificate.js';

const DAY_MS = 86_400_000;
const NAMES = ['console.example.com', '10.9.8.7', 'fd00::7'];
const inDays = (days: number) => new Date(Date.now() + days * DAY_MS);
const daysUntil = (date: string) => Math.floor((Date.parse(date) - Date.now()) / DAY_MS);

let state: { path: string; certificatesPath: string };
const load = async (names = NAMES, days = 0) =>
  (await managementKeyPair(state, names, inDays(days))).certificate;

beforeEach(async () => {
  const path = await mkdtemp(join(tmpdir(), 'management-'));
  state = { path, certificatesPath: join(path, 'certificates') };
  await mkdir(state.certificatesPath);
});

afterEach(() => rm(state.path, { recursive: true, force: true }));

it('generates a certificate for the names, for at most 825 days, that no joining member receives', async () => {
  const certificate = new X509Certificate(await load());
  expect(certificate.checkHost('console.example.com')).toBeDefined();
  expect(certificate.checkHost('localhost')).toBeDefined();
  expect(certificate.checkIP('10.9.8.7')).toBeDefined();
  expect(Date.parse(certificate.validTo) - Date.parse(certificate.validFrom)).toBeLessThan(
    825 * DAY_MS,
  );
  expect(await loadAdditionalKeyPairs(state.certificatesPath)).toEqual(new Map());
});

it('renews it only for a new name, or before its expiry', async () => {
  const first = await load();
  expect(await load(NAMES, 660)).toBe(first);
  expect(await load(['10.9.8.7'])).toBe(first);
  const renamed = await load(['new.example.com']);
  const renewed = await load(['new.example.com'], 680);
  expect(new Set([first, renamed, renewed]).size).toBe(3);
});

it('keeps it while the clock is in 2000, and returns to it after other wrong dates', async () => {
  const first = await load();
  expect(await load(NAMES, daysUntil('2000-01-01'))).toBe(first);
  for (const days of [700, 5_000, 9_000, -100]) await load(NAMES, days);
  expect(await load()).toBe(first);
});

it.each([daysUntil('2000-01-01'), 5_000])(
  'replaces a certificate that was generated with a clock %d days ahead',
  async (days) => {
    await load(NAMES, days);
    expect(isWithinValidity(await load())).toBe(true);
  },
);

it('never returns to a key that the operator has deleted', async () => {
  const first = await load();
  await load(NAMES, 5_000);
  await Promise.all(['crt', 'key'].map((type) => rm(join(state.path, `management.${type}`))));
  await load(NAMES, 5_000);
  expect(await load()).not.toBe(first);
});

it("never replaces the operator's certificate", async () => {
  const own = await generateKeyPair({ commonName: 'vendor.example.com' });
  await writeKeyPair(state.path, 'management', own);
  expect(await load(NAMES, 5_000)).toBe(own.certificate);
  await rm(join(state.path, 'management.key'));
  await expect(load()).rejects.toThrow('management.key is missing');
});

it("prefers the cluster's certificate, and returns to the machine's after a wipe", async () => {
  const own = await load();
  const shared = await generateKeyPair({ commonName: 'vendor.example.com' });
  await writeKeyPair(state.certificatesPath, 'management', shared);
  expect(await load()).toBe(shared.certificate);
  await wipeState(state.path);
  expect(await load()).toBe(own);
});
