/** Cluster certificates beside the present one that some member may show: replaced or announced; kept across restarts. */
import path from 'node:path';
import { removeFileDurably, writeFileAtomic } from '@microcluster/dqlite/atomic-file';
import { isWithinValidity } from '../../state/certificates/inspect.js';
import { readIfPresent } from '../../state/file-presence.js';

/** They hold certificates alone, no key. */
const PREVIOUS = 'cluster.previous';
const ANNOUNCED = 'cluster.announced';
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----\n?/g;

/** Those that were replaced; without any that have expired or cannot be read. */
export function loadPreviousCertificates(directory: string): Promise<string[]> {
  return load(path.join(directory, PREVIOUS));
}

/** Replaces them; without any, the file goes. */
export function storePreviousCertificates(
  directory: string,
  certificates: readonly string[],
): Promise<void> {
  return store(path.join(directory, PREVIOUS), certificates);
}

/** Those that were announced and neither withdrawn nor put into force here. Who has announced one may show it all the same. */
export function loadAnnouncedCertificates(directory: string): Promise<string[]> {
  return load(path.join(directory, ANNOUNCED));
}

/** As {@link storePreviousCertificates}. */
export function storeAnnouncedCertificates(
  directory: string,
  certificates: readonly string[],
): Promise<void> {
  return store(path.join(directory, ANNOUNCED), certificates);
}

async function load(file: string): Promise<string[]> {
  const text = (await readIfPresent(file)) ?? '';
  return (text.match(PEM_CERTIFICATE) ?? []).filter(isUsable);
}

async function store(file: string, certificates: readonly string[]): Promise<void> {
  if (certificates.length === 0) await removeFileDurably(file);
  else await writeFileAtomic(file, certificates.map(terminated).join(''), 0o644);
}

function terminated(pem: string): string {
  return pem.endsWith('\n') ? pem : `${pem}\n`;
}

function isUsable(pem: string): boolean {
  try {
    return isWithinValidity(pem);
  } catch {
    return false;
  }
}
