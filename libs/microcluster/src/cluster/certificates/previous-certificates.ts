/** Stores the previous and announced cluster certificates, which some member may still present. */
import { certificateDer } from '../../state/certificates/inspect.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, type FileFormat, type StateFileOptions } from '../../state/state-file.js';

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----\n?/g;

/** Concatenated PEM certificates, without keys. */
const format: FileFormat<readonly string[]> = {
  parse: (text) => (text.match(PEM_CERTIFICATE) ?? []).filter(isReadable),
  stringify: (certificates) => certificates.map(terminated).join(''),
};

class CertificateList {
  private readonly file: StateFile<readonly string[]>;

  constructor(entry: StateFileOptions<unknown>['entry']) {
    this.file = new StateFile({ entry, format, onCorrupt: { action: 'ignore' } });
  }

  /** Returns the readable certificates. Expired ones are included, because an offline member may still have them. */
  async load(directory: string): Promise<string[]> {
    return [...((await this.file.read(directory)) ?? [])];
  }

  /** Replaces the certificates. An empty list deletes the file. */
  async store(directory: string, certificates: readonly string[]): Promise<void> {
    if (certificates.length === 0) await this.file.remove(directory);
    else await this.file.write(directory, certificates);
  }
}

export const previousCertificates = new CertificateList(STATE_LAYOUT.previousClusterCertificates);

/**
 * The certificates that were announced, but neither withdrawn nor activated here. The announcing member may present one
 * of them anyway.
 */
export const announcedCertificates = new CertificateList(STATE_LAYOUT.announcedClusterCertificates);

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
