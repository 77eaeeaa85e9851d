import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { chooseCertificate } from './server-certificate.js';

const core = await generateKeyPair();

async function directoryWith(...files: string[]): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'certificates-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  for (const file of files) await writeFile(path.join(directory, file), 'precious');
  return directory;
}

const choose = (directory: string, dedicatedCertificate: boolean) =>
  chooseCertificate({ name: 'reports', dedicatedCertificate }, '127.0.0.1:1', directory, core);

it.each(['reports.cer', 'reports.pem', 'reports-fullchain.pem', 'reports.crt.1'])(
  'a dedicated certificate does not overwrite a key pair whose certificate is named %s',
  async (misnamed) => {
    const directory = await directoryWith(misnamed, 'reports.key');
    await expect(choose(directory, true)).rejects.toThrow(`rename ${misnamed} accordingly`);
    expect(await readFile(path.join(directory, 'reports.key'), 'utf8')).toBe('precious');
  },
);

it('reports misnamed files when it presents another certificate instead', async () => {
  expect(await choose(await directoryWith(), false)).toEqual({ source: 'core', keyPair: core });
  const directory = await directoryWith('reports.CRT', 'reports.KEY');
  expect(await choose(directory, false)).toMatchObject({
    source: 'core',
    unused: expect.stringContaining('rename reports.CRT, reports.KEY accordingly'),
  });
});

it.each([
  [false, 'core'],
  [true, 'dedicated'],
])("reports files with certbot's names as unused (dedicated: %s)", async (dedicated, source) => {
  const directory = await directoryWith('fullchain.pem', 'privkey.pem');
  expect(await choose(directory, dedicated)).toMatchObject({
    source,
    unused: expect.stringContaining('rename them to reports.crt and reports.key'),
  });
});

it('rejects a certificate without its key, and presents a complete key pair', async () => {
  const directory = await directoryWith('reports.crt');
  await expect(choose(directory, false)).rejects.toThrow('reports.key is missing next to');
  await writeKeyPair(directory, 'reports', core);
  expect(await choose(directory, false)).toEqual({ source: 'custom', keyPair: core });
});
