/** Cluster certificates beside the present one that some member may show: replaced or announced; kept across restarts. */
import { isWithinValidity } from '../../state/certificates/inspect.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, type FileFormat } from '../../state/state-file.js';

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----\n?/g;

/** Concatenated PEM certificates, without keys. */
const format: FileFormat<readonly string[]> = {
  parse: (text) => (text.match(PEM_CERTIFICATE) ?? []).filter(isUsable),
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

/** Those that were replaced; without any that have expired or cannot be read. */
export function loadPreviousCertificates(directory: string): Promise<string[]> {
  return load(previousFile, directory);
}

/** Replaces them; without any, the file goes. */
export function storePreviousCertificates(
  directory: string,
  certificates: readonly string[],
): Promise<void> {
  return store(previousFile, directory, certificates);
}

/** Those that were announced and neither withdrawn nor put into force here. Who has announced one may show it all the same. */
export function loadAnnouncedCertificates(directory: string): Promise<string[]> {
  return load(announcedFile, directory);
}

/** As {@link storePreviousCertificates}. */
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

function isUsable(pem: string): boolean {
  try {
    return isWithinValidity(pem);
  } catch {
    return false;
  }
}
