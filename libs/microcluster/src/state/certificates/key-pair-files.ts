/** Key pairs as files: `<name>.crt`, `<name>.key` and optionally `<name>.ca`, replaced together or not at all. */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { z } from 'zod';
import { isMicroclusterError, MicroclusterError } from '../../errors/microcluster-error.js';
import { certificatesIn, holdsPrivateKey, privateKeyIn } from '../../protocol/pem.js';
import { readIfPresent } from '../file-presence.js';
import { Journal } from '../journal.js';
import { fileNameOf, KEY_PAIR_MODES, STATE_LAYOUT } from '../layout.js';
import { jsonFormat } from '../state-file.js';
import { generateKeyPair, type CertificateRequest, type KeyPair } from './generate.js';
import { describeIncompletePair } from './incomplete-pair.js';
import { keyPairProblem } from './inspect.js';

const storedPairSchema = z.object({
  certificate: z.string(),
  privateKey: z.string(),
  ca: z.string().optional(),
});

/** The journal of a replacement of the pair `name`. It holds the complete new pair. */
function journalOf(name: string): Journal<z.output<typeof storedPairSchema>> {
  const entry = STATE_LAYOUT.keyPairJournal;
  return new Journal({
    entry: { ...entry, name: fileNameOf(entry, name) },
    format: jsonFormat(storedPairSchema),
    onCorrupt: { action: 'delete' },
  });
}

/**
 * Writes a pair. The pair is first written as a whole to a plan file; {@link loadKeyPair} finishes a plan that
 * a crash interrupted, so that a key never meets the certificate of another. Without `ca`, an old one stays.
 *
 * @throws MicroclusterError `INVALID_KEY_PAIR` when key and certificate do not fit; no file is changed then
 */
export async function writeKeyPair(directory: string, name: string, pair: KeyPair): Promise<void> {
  const reason = keyPairProblem(pair);
  if (reason !== undefined) throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason });
  const stored = asKeyPair(pair);
  await journalOf(name).run(directory, stored, () => writePairFiles(directory, name, stored));
}

/**
 * Reads a pair.
 *
 * @returns undefined when the certificate or the key is missing
 * @throws MicroclusterError `INVALID_KEY_PAIR` when the files do not fit together, naming the directory
 */
export async function loadKeyPair(directory: string, name: string): Promise<KeyPair | undefined> {
  await journalOf(name).resume(directory, (pair) =>
    writePairFiles(directory, name, asKeyPair(pair)),
  );
  const [certificate, privateKey, ca] = await Promise.all([
    readIfPresent(path.join(directory, `${name}.crt`)),
    readIfPresent(path.join(directory, `${name}.key`)),
    readIfPresent(path.join(directory, `${name}.ca`)),
  ]);
  if (certificate === undefined || privateKey === undefined) return undefined;
  const pair = asKeyPair({ certificate, privateKey, ca });
  const problem = keyPairProblem(pair);
  if (problem !== undefined) {
    const reason = `${problem} (files ${name}.crt and ${name}.key in ${directory})`;
    throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason });
  }
  return pair;
}

/**
 * Reads a pair, or makes one where there is none (protocol.md, "TLS").
 *
 * @throws MicroclusterError `INVALID_KEY_PAIR` when a part of one is there, which a new one would replace
 */
export async function loadOrGenerateKeyPair(
  directory: string,
  name: string,
  request: CertificateRequest = {},
): Promise<KeyPair> {
  const existing = await loadKeyPair(directory, name);
  if (existing !== undefined) return existing;
  const reason = await describeIncompletePair(directory, name);
  if (reason !== undefined) throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason });
  const generated = await generateKeyPair(request);
  await writeKeyPair(directory, name, generated);
  const ca = await readIfPresent(path.join(directory, `${name}.ca`));
  return asKeyPair({ ...generated, ca });
}

async function writePairFiles(directory: string, name: string, pair: KeyPair): Promise<void> {
  await writeFileAtomic(path.join(directory, `${name}.key`), pair.privateKey, KEY_PAIR_MODES.key);
  await writeFileAtomic(path.join(directory, `${name}.crt`), pair.certificate, KEY_PAIR_MODES.crt);
  if (pair.ca !== undefined) {
    await writeFileAtomic(path.join(directory, `${name}.ca`), pair.ca, KEY_PAIR_MODES.ca);
  }
}

/**
 * The pair, with certificates alone where certificates belong: those files are for everybody. Earlier releases took a
 * private key for an authority, which must not travel on.
 */
function asKeyPair(pair: z.output<typeof storedPairSchema>): KeyPair {
  const { ca } = pair;
  const required = {
    certificate: certificatesIn(pair.certificate),
    privateKey: privateKeyIn(pair.privateKey),
  };
  const caChain = ca === undefined ? undefined : certificatesIn(ca);
  return caChain === undefined || holdsPrivateKey(caChain)
    ? required
    : { ...required, ca: caChain };
}

const CERTIFICATE = '.crt';

/**
 * Reads every complete pair in a directory, by name; a name may contain dots. Those of additional servers are there, which
 * every member shows alike (protocol.md, "State directory").
 *
 * @param unusable what to do about files that do not fit together
 * @throws MicroclusterError `INVALID_KEY_PAIR` for these, unless they are to be left out
 */
export async function loadAdditionalKeyPairs(
  directory: string,
  onInvalid: 'throw' | 'skip' = 'throw',
): Promise<Map<string, KeyPair>> {
  const names = (await readdir(directory))
    .filter((file) => file.endsWith(CERTIFICATE) && !file.startsWith('.'))
    .map((file) => file.slice(0, -CERTIFICATE.length));
  const pairs = new Map<string, KeyPair>();
  for (const name of names.toSorted()) {
    const pair = await loadKeyPair(directory, name).catch((error: unknown) => {
      if (onInvalid === 'skip' && isMicroclusterError(error, 'INVALID_KEY_PAIR')) return;
      throw error;
    });
    if (pair !== undefined) {
      pairs.set(name, pair);
    }
  }
  return pairs;
}
