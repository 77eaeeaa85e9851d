/** Tests a member that crashed while it rotated its key pair. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ConsoleLogger } from '@nestjs/common';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { Failpoints } from '../member/failpoints.js';
import { pendingIdentityFile } from './pending-identity.js';
import { guessIdentity, settleIdentity } from './settle-identity.js';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'settle-identity-'));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

it('uses the key pair in the member table, even if peers were slow to accept it', async () => {
  const [present, next] = await Promise.all([generateKeyPair(), generateKeyPair()]);
  await writeKeyPair(directory, 'server', present);
  await pendingIdentityFile.write(directory, next);
  const identity = new MemberIdentity({ name: 'c1', address: '', server: present });
  const logger = new ConsoleLogger({ logLevels: ['fatal'] });
  const deps = { state: { path: directory }, identity, failpoints: new Failpoints(), logger };
  await guessIdentity(deps, () => Promise.resolve(identity.server !== present));

  expect(await settleIdentity(deps, present.certificate)).toBe(true);
  expect(identity.server.certificate).toBe(present.certificate);
  expect(await pendingIdentityFile.read(directory)).toBeUndefined();
});
