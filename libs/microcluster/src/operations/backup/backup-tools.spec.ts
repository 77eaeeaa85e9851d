import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { generateIdentity } from 'age-encryption';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { listBackups, verifyStoredBackup } from './backup-tools.js';
import type { StorageOptions } from './stored-backups.js';

const NAME = 'backup-2026-03-01T060000Z-5d1c0b7e.mcb';
const plain = await readFile(new URL('legacy/version-1.fixture.jsonl', import.meta.url));
const directory = await mkdtemp(path.join(tmpdir(), 'backups-'));
const identityFile = path.join(directory, 'key.txt');
await writeFile(identityFile, await generateIdentity());
for (const name of [NAME, 'forged.age']) await writeFile(path.join(directory, name), plain);
afterAll(() => rm(directory, { recursive: true }));

/** A server on which every object is the plain backup, and whose listing contains `paging()`. */
async function bucket(paging = (): string => ''): Promise<StorageOptions> {
  const server = createServer(({ url = '' }, response) => {
    const listing = `<ListBucketResult>${paging()}<Contents><Key>${NAME}</Key></Contents></ListBucketResult>`;
    response.end(url.includes('list-type') ? listing : plain);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    s3: { endpoint, credentials: { accessKeyId: 'a', secretAccessKey: 'b' } },
    environment: {},
  };
}

describe.each([
  ['a directory', directory],
  ['S3', 's3://bucket'],
])('a backup in %s that is not encrypted', (_, location) => {
  it.each([false, true])('is accepted only without an identity (latest: %s)', async (latest) => {
    const options = { ...(await bucket()), latest };
    const source = latest ? location : `${location}/${NAME}`;
    await verifyStoredBackup(source, options);
    await expect(verifyStoredBackup(source, { ...options, identityFile })).rejects.toThrow(
      /is not encrypted.*omit --identity/,
    );
    await expect(
      verifyStoredBackup(source, { ...options, identityFile: `${identityFile}.missing` }),
    ).rejects.toThrow('key.txt.missing');
  });

  it('is rejected if its name ends with .age', async () => {
    await expect(verifyStoredBackup(`${location}/forged.age`, await bucket())).rejects.toThrow(
      'is not encrypted',
    );
  });
});

it.each([[['']], [['a']], [['a', 'b']]])(
  'rejects a truncated list with the tokens %j',
  async (tokens) => {
    let page = 0;
    const options = await bucket(
      () =>
        `<IsTruncated>true</IsTruncated><NextContinuationToken>${tokens[page++ % tokens.length]}</NextContinuationToken>`,
    );
    await expect(listBackups('s3://bucket', options)).rejects.toThrow(
      'without a new continuation token',
    );
  },
);
