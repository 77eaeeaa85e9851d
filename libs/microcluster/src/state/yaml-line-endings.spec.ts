/** Every YAML file in a state directory is parsed the same way, regardless of how an editor saved it. */
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { NodeDirectory } from '@microcluster/dqlite/internal';
import { expect, it, onTestFinished } from 'vitest';
import { readOfflineMembers } from '../operations/recovery/offline-members.js';
import { generateKeyPair } from './certificates/generate.js';
import { readDaemonConfigFile } from './daemon-config.js';
import { formatTrustFile, parseTrustFile } from './trust/trusted-member.js';

const { certificate } = await generateKeyPair();
const self = { name: 'c1', address: '127.0.0.1:9001' };
const FILES = {
  'daemon.yaml': '# Edited\nname: c1\naddress: 127.0.0.1:9001\n',
  'truststore/c1.yaml': formatTrustFile({ ...self, certificate }),
  'database/cluster.yaml': '- ID: 1\n  Address: 127.0.0.1:9001\n  Role: 0\n',
};

it.each([
  ['CR line ends', (text: string) => text.replaceAll('\n', '\r')],
  ['CRLF and a byte order mark', (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`],
])('state files with %s are read', async (_how, save) => {
  const root = await mkdtemp(path.join(tmpdir(), 'saved-yaml-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const at = (name: string) => path.join(root, name);
  for (const [name, text] of Object.entries(FILES)) {
    await mkdir(path.dirname(at(name)), { recursive: true });
    await writeFile(at(name), save(text));
  }
  const node = { id: 1n, address: self.address, role: 'voter' };

  expect(await readDaemonConfigFile(at('daemon.yaml'))).toMatchObject(self);
  const trustFile = await readFile(at('truststore/c1.yaml'), 'utf8');
  expect(parseTrustFile(trustFile)).toMatchObject({ ...self, certificate });
  expect(await new NodeDirectory(at('database')).readServers()).toEqual([node]);
  expect(await readOfflineMembers(root)).toEqual([{ ...node, name: 'c1' }]);
});
