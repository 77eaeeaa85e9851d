/** Chooses, generates and renews the certificate of the management server. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { ownIps } from '../../protocol/member-address.js';
import { isPlausibleTime } from '../../protocol/time.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { removeGeneratedPair } from '../../state/certificates/generated-pairs.js';
import { describeIncompletePair } from '../../state/certificates/incomplete-pair.js';
import {
  dnsNamesOf,
  expiryOf,
  isWithinValidity,
  subjectOf,
} from '../../state/certificates/inspect.js';
import { loadKeyPair, writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { keyPairListFile } from '../../state/certificates/key-pair-list.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import type { StateDirectory } from '../../state/state-directory.js';

/** The name of the key pair, in the state directory and in `microctl certificates set`. */
export const MANAGEMENT_CERTIFICATE = 'management';

/** Marks a certificate that the daemon has generated, and may therefore replace. */
const ORGANIZATION = 'Self-signed management certificate';
/** With 90 days of backdating, the validity period stays below the 825 days that Apple's platforms accept. */
const VALID_DAYS = 730;
/** Earlier than the doctor's warning, in milliseconds. */
const RENEW_BEFORE_MS = 60 * 24 * 3_600_000;
/** The replaced key pairs, oldest first. The oldest current one is used, which undoes a renewal by a wrong clock. */
const PREVIOUS = keyPairListFile(STATE_LAYOUT.previousManagementKeyPairs);
const MAX_PREVIOUS = 20;

/**
 * Returns the key pair to present: the cluster's from `certificates/`, or else this machine's, which is generated and
 * renewed unless the operator has supplied it. A generated key pair is not in `certificates/`, because a joining member
 * receives everything there.
 *
 * @param names the DNS names and IP addresses for which a generated certificate must be valid
 * @throws MicroclusterError `INVALID_KEY_PAIR` if a certificate and its key do not match, or one of them is missing
 */
export async function managementKeyPair(
  state: Pick<StateDirectory, 'path' | 'certificatesPath'>,
  names: readonly string[],
  now: Date,
): Promise<KeyPair> {
  const shared = await loadWholePair(state.certificatesPath);
  if (shared !== undefined) return shared;
  const own = await loadWholePair(state.path);
  if (own !== undefined && !isGenerated(own.certificate)) return own;
  const isUsable = own !== undefined && hasNames(own.certificate, names);
  if (isUsable && !isPlausibleTime(now.getTime())) return own;
  // Never return to an older pair after the names have changed, or after the operator has deleted the key.
  const known = isUsable ? [...((await PREVIOUS.read(state.path)) ?? []), own] : [];
  const next =
    known.find(({ certificate }) => hasNames(certificate, names) && isCurrent(certificate, now)) ??
    (await generateKeyPair({
      subject: { organization: ORGANIZATION, commonName: hostname() },
      alternatives: [...new Set(['localhost', ...names, ...ownIps()])],
      validDays: VALID_DAYS,
      now,
    }));
  if (next.certificate === own?.certificate) return own;
  const distinct = new Map(known.map((pair) => [pair.certificate, pair]));
  const kept = [...distinct.values()].slice(-MAX_PREVIOUS);
  await (kept.length > 0 ? PREVIOUS.write(state.path, kept) : PREVIOUS.remove(state.path));
  await writeKeyPair(state.path, MANAGEMENT_CERTIFICATE, next);
  return next;
}

/** Deletes the generated key pair, and the earlier ones to which the server could return. */
export async function removeGeneratedManagementPairs(stateDir: string): Promise<void> {
  await PREVIOUS.remove(stateDir);
  await removeGeneratedPair(stateDir, MANAGEMENT_CERTIFICATE, ORGANIZATION);
}

/** The DNS names of an operator's certificate, in lowercase. A generated one may still have a name that was withdrawn. */
export function installedNamesOf(certificate: string): string[] {
  return isGenerated(certificate) ? [] : dnsNamesOf(certificate).map((name) => name.toLowerCase());
}

function isGenerated(certificate: string): boolean {
  return subjectOf(certificate).includes(`O=${ORGANIZATION}`);
}

/**
 * A new certificate invalidates browsers' exceptions and scripts' fingerprints. A name that is no longer needed, or a
 * new IP address that is not among `names`, therefore causes no renewal.
 */
function hasNames(certificate: string, names: readonly string[]): boolean {
  const parsed = new X509Certificate(certificate);
  return names.every((name) =>
    isIP(name) === 0 ? dnsNamesOf(certificate).includes(name) : parsed.checkIP(name) !== undefined,
  );
}

function isCurrent(certificate: string, now: Date): boolean {
  const remainingMs = expiryOf(certificate).getTime() - now.getTime();
  return remainingMs >= RENEW_BEFORE_MS && isWithinValidity(certificate, now);
}

async function loadWholePair(directory: string): Promise<KeyPair | undefined> {
  const name = MANAGEMENT_CERTIFICATE;
  const pair = await loadKeyPair(directory, name);
  const reason = pair === undefined ? await describeIncompletePair(directory, name) : undefined;
  if (reason !== undefined) throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason });
  return pair;
}
