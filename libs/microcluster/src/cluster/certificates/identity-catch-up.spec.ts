/** Tests how long a member keeps its previous key pair. `test/failpoints/rotation-missed.e2e-spec.ts` tests its use. */
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ConsoleLogger } from '@nestjs/common';
import { expect, it, onTestFinished } from 'vitest';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { parseDaemonArgs } from '../../settings/parse-daemon-args.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { IdentityCatchUp } from './identity-catch-up.js';
import { keepPreviousIdentity } from './previous-identities.js';

const MINUTE = 60_000;

it('keeps the previous key pair until all peers have accepted the new one for ten minutes', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'identities-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const [before, server] = await Promise.all([generateKeyPair(), generateKeyPair()]);
  await keepPreviousIdentity(directory, before);
  const other: TrustedMember = { name: 'c2', address: '127.0.0.1:2', certificate: '' };
  const logger = new ConsoleLogger({ logLevels: ['fatal'] });
  // Only trusted members get this response.
  const notReady = MicroclusterClientError.replied(503, 'Database is still starting');
  let time = 0;
  let isOffline = false;
  const catchUp = new IdentityCatchUp({
    args: parseDaemonArgs({ stateDir: directory, version: '1', logger }, {}),
    state: { path: directory },
    identity: new MemberIdentity({ name: 'c1', address: '', server, cluster: server }),
    peers: {
      others: () => [other],
      callEach: () =>
        Promise.resolve([{ member: other, error: isOffline ? new Error('offline') : notReady }]),
    },
    logger,
    now: () => time,
  });
  const keptAfter = async (minutes: number): Promise<boolean> => {
    time += minutes * MINUTE;
    await catchUp.round(AbortSignal.timeout(MINUTE));
    return (await readdir(directory)).length > 0;
  };

  expect(await keptAfter(0)).toBe(true);
  expect(await keptAfter(9)).toBe(true);
  isOffline = true;
  expect(await keptAfter(60)).toBe(true);
  isOffline = false;
  expect(await keptAfter(1)).toBe(true);
  expect(await keptAfter(9)).toBe(true);
  expect(await keptAfter(1)).toBe(false);
});
