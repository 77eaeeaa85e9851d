import { createPrivateKey } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { opensslKeyPair } from './certificate.fixture.js';
import { sharedKeysOf, memberKeysOf, requireUniqueKey, sharedKeyFault } from './shared-key.js';

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'shared-key-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  return directory;
}

it('recognizes the same key in a different certificate', async () => {
  const member = await generateKeyPair();
  const key = path.join(await temporaryDirectory(), 'member.key');
  const pkcs8 = createPrivateKey(member.privateKey).export({ type: 'pkcs8', format: 'pem' });
  await writeFile(key, pkcs8);
  const reissued = await opensslKeyPair('-key', key);
  const members = memberKeysOf([{ name: 'c1', certificate: member.certificate }]);
  expect(sharedKeyFault(reissued.certificate, members)).toContain(
    'the same key as the member "c1"',
  );
  const { certificate } = await generateKeyPair();
  expect(sharedKeyFault(certificate, members)).toBeUndefined();
  expect(sharedKeyFault(certificate, sharedKeysOf([certificate], []))).toContain(
    'the same key as the cluster certificate',
  );
});

it('rejects a member key that will be shared with all members', async () => {
  const directory = await temporaryDirectory();
  const state = { path: directory, certificatesPath: directory };
  const [server, cluster] = [await generateKeyPair(), await generateKeyPair()];
  await expect(requireUniqueKey(state, { server, cluster })).resolves.toBeUndefined();
  await expect(requireUniqueKey(state, { server, cluster: server })).rejects.toThrow(
    'it has the same key as the cluster certificate; use a different key',
  );
  await writeKeyPair(directory, 'reports', server);
  await expect(requireUniqueKey(state, { server, cluster })).rejects.toThrow(
    'the server "reports"',
  );
});

it('ignores an invalid key pair of an additional server', async () => {
  const directory = await temporaryDirectory();
  const state = { path: directory, certificatesPath: directory };
  const [server, cluster] = [await generateKeyPair(), await generateKeyPair()];
  await writeFile(path.join(directory, 'old.crt'), cluster.certificate);
  await writeFile(path.join(directory, 'old.key'), server.privateKey);
  await expect(requireUniqueKey(state, { server, cluster })).resolves.toBeUndefined();
  await writeKeyPair(directory, 'reports', server);
  await expect(requireUniqueKey(state, { server, cluster })).rejects.toThrow(
    'the server "reports"',
  );
});
