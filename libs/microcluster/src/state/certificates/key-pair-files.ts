/** Stores a key pair as `<name>.crt`, `<name>.key` and optionally `<name>.ca`. The files are replaced as a unit. */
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
 * Writes a key pair through a journal. {@link loadKeyPair} completes an interrupted write, so a key is never paired
 * with the wrong certificate. If `pair` has no `ca`, an existing `.ca` file is kept.
 *
 * @throws MicroclusterError `INVALID_KEY_PAIR` if the key does not match the certificate; no file is changed
 */
export async function writeKeyPair(directory: string, name: string, pair: KeyPair): Promise<void> {
  const reason = keyPairProblem(pair);
  if (reason !== undefined) throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason });
  const stored = asKeyPair(pair);
  await journalOf(name).run(directory, stored, () => writePairFiles(directory, name, stored));
}

/**
 * Reads a key pair, after completing any interrupted write.
 *
 * @returns `undefined` if the certificate or the key is missing
 * @throws MicroclusterError `INVALID_KEY_PAIR` if the key does not match the certificate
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
 * Reads a key pair, or generates one if none exists (protocol.md, "TLS").
 *
 * @throws MicroclusterError `INVALID_KEY_PAIR` if part of a pair exists, because generating one would overwrite it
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
 * Strips everything but certificates from the public parts of a pair. Earlier releases accepted a private key as the
 * CA, and such a CA is dropped so that it is never sent to another member.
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
 * Reads the key pairs of the additional servers, which are the same on every member (protocol.md, "State directory").
 * Incomplete pairs are skipped. A name may contain dots.
 *
 * @param onInvalid what to do if a key does not match its certificate
 * @throws MicroclusterError `INVALID_KEY_PAIR` for such a pair, unless `onInvalid` is `skip`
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
