/** What happens to an operator's key pairs during a bootstrap or join. */
import {
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  backUpOperatorFiles,
  backUpOperatorKeys,
  restoreOperatorKeys,
  finishOperatorKeyBackup,
} from './operator-keys.js';
import { generateKeyPair, type KeyPair } from './generate.js';
import { writeKeyPair } from './key-pair-files.js';

const now = new Date('2027-01-31T10:20:30.400Z');

let root: string;
let web: KeyPair;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'found-'));
  await mkdir(path.join(root, 'certificates'));
  const subject = { organization: 'Operator', commonName: 'c1' };
  web = await generateKeyPair({ commonName: 'c1', subject });
});
afterEach(() => rm(root, { recursive: true }));

const at = (name: string) => path.join(root, name);
const certificates = () => at('certificates');

it("archives an operator's key pair that the cluster has replaced", async () => {
  await writeKeyPair(certificates(), 'web', web);
  await backUpOperatorKeys(root);
  await writeKeyPair(certificates(), 'web', await generateKeyPair());

  const archive = await finishOperatorKeyBackup(root, now);

  expect(archive).toBe(at('replaced-keys.20270131T102030'));
  const key = await readFile(path.join(String(archive), 'certificates/web.key'), 'utf8');
  expect(key).toBe(web.privateKey);
});

it('leaves no copy of a pair that is still in use, or of a generated pair', async () => {
  await writeKeyPair(certificates(), 'web', web);
  await writeKeyPair(root, 'server', await generateKeyPair());
  await backUpOperatorKeys(root);
  await writeKeyPair(root, 'server', await generateKeyPair());

  expect(await finishOperatorKeyBackup(root, now)).toBeUndefined();
  expect(await readdir(root)).toEqual(['certificates', 'server.crt', 'server.key']);
});

it('restores the server key pair and links after a wipe', async () => {
  await writeKeyPair(root, 'server', web);
  await writeFile(at('issued.crt'), web.certificate);
  await symlink('../issued.crt', at('certificates/web.crt'));
  await backUpOperatorKeys(root);
  await rm(at('certificates/web.crt'));
  await writeKeyPair(root, 'server', await generateKeyPair());

  expect(await restoreOperatorKeys(root)).toEqual(web);

  expect(await readlink(at('certificates/web.crt'))).toBe('../issued.crt');
  expect(await readFile(at('server.key'), 'utf8')).toBe(web.privateKey);
  expect(await finishOperatorKeyBackup(root, now)).toBeUndefined();
});

it('does not overwrite a pair that the operator has supplied since', async () => {
  await writeKeyPair(root, 'server', web);
  await backUpOperatorKeys(root);
  const subject = { organization: 'Operator', commonName: 'c1' };
  const later = await generateKeyPair({ commonName: 'c1', subject });
  await writeKeyPair(root, 'server', later);

  expect(await restoreOperatorKeys(root)).toEqual(later);

  expect(await readFile(at('server.key'), 'utf8')).toBe(later.privateKey);
});

it('restores the SQL patch, unless it has already run', async () => {
  const put = () => writeFile(at('patch.global.sql'), 'DELETE FROM notes;');
  await put();
  await backUpOperatorKeys(root);
  await backUpOperatorFiles(root);
  await rm(at('patch.global.sql'));
  await restoreOperatorKeys(root);
  expect(await readFile(at('patch.global.sql'), 'utf8')).toBe('DELETE FROM notes;');
  expect(await finishOperatorKeyBackup(root, now)).toBeUndefined();

  await backUpOperatorKeys(root);
  await rm(at('patch.global.sql'));
  await backUpOperatorFiles(root);
  await restoreOperatorKeys(root);
  expect(await readdir(root)).toEqual(['certificates']);
});
