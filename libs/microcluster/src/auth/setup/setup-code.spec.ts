import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { SetupCode } from './setup-code.js';

const PAGE = 'https://192.0.2.9:8443/';
const CLIENT = '192.0.2.1';
const WRONG = 'AAAA-AAAA-AAAA-AAAA-AAAA';
const UNAUTHENTICATED = { code: 'UNAUTHENTICATED' };

async function openCode(): Promise<SetupCode> {
  const directory = await mkdtemp(join(tmpdir(), 'setup-code-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const audit = { recordFailure: async () => undefined };
  return new SetupCode({ directory, vendorFile: undefined, audit });
}

it("accepts only the machine's code, and none after it is discarded", async () => {
  const code = await openCode();
  const link = await code.link(PAGE);

  await expect(code.verify(WRONG, CLIENT)).rejects.toMatchObject(UNAUTHENTICATED);
  await expect(code.verify(link, CLIENT)).resolves.toBeUndefined();

  await code.discard();
  for (const typed of [link, ''])
    await expect(code.verify(typed, CLIENT)).rejects.toMatchObject(UNAUTHENTICATED);
});

it('rejects even the right code from a client that has guessed ten times', async () => {
  const code = await openCode();
  const link = await code.link(PAGE);

  await Promise.allSettled(Array.from({ length: 10 }, () => code.verify(WRONG, CLIENT)));

  await expect(code.verify(link, CLIENT)).rejects.toMatchObject({ code: 'TOO_MANY_LOGINS' });
});
