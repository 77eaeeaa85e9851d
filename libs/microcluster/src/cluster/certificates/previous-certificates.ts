/** Stores the previous and announced cluster certificates, which some member may still present. */
import { certificateDer } from '../../state/certificates/inspect.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, type FileFormat } from '../../state/state-file.js';

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----\n?/g;

/** Concatenated PEM certificates, without keys. */
const format: FileFormat<readonly string[]> = {
  parse: (text) => (text.match(PEM_CERTIFICATE) ?? []).filter(isReadable),
  stringify: (certificates) => certificates.map(terminated).join(''),
};

const previousFile = new StateFile({
  entry: STATE_LAYOUT.previousClusterCertificates,
  format,
  onCorrupt: { action: 'ignore' },
});

const announcedFile = new StateFile({
  entry: STATE_LAYOUT.announcedClusterCertificates,
  format,
  onCorrupt: { action: 'ignore' },
});

/** Returns the readable certificates. Expired ones are included, because an offline member may still have them. */
export function loadPreviousCertificates(directory: string): Promise<string[]> {
  return load(previousFile, directory);
}

/** Replaces the previous certificates. An empty list deletes the file. */
export function storePreviousCertificates(
  directory: string,
  certificates: readonly string[],
): Promise<void> {
  return store(previousFile, directory, certificates);
}

/**
 * Returns the certificates that were announced, but neither withdrawn nor activated here. The announcing member may
 * present one of them anyway.
 */
export function loadAnnouncedCertificates(directory: string): Promise<string[]> {
  return load(announcedFile, directory);
}

/** Replaces the announced certificates. An empty list deletes the file. */
export function storeAnnouncedCertificates(
  directory: string,
  certificates: readonly string[],
): Promise<void> {
  return store(announcedFile, directory, certificates);
}

async function load(file: StateFile<readonly string[]>, directory: string): Promise<string[]> {
  return [...((await file.read(directory)) ?? [])];
}

async function store(
  file: StateFile<readonly string[]>,
  directory: string,
  certificates: readonly string[],
): Promise<void> {
  if (certificates.length === 0) await file.remove(directory);
  else await file.write(directory, certificates);
}

function terminated(pem: string): string {
  return pem.endsWith('\n') ? pem : `${pem}\n`;
}

function isReadable(pem: string): boolean {
  try {
    certificateDer(pem);
    return true;
  } catch {
    return false;
  }
}
