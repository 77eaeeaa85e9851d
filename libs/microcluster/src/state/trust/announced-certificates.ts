/** Certificates that are trusted temporarily during a rotation, in addition to those in the trust store. */
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';

interface Announced {
  readonly name: string;
  readonly certificate: string;
  readonly timer: NodeJS.Timeout;
}

/** Kept in memory only. After a restart, the member table is authoritative. */
export class AnnouncedCertificates {
  readonly #byFingerprint = new Map<string, Announced>();

  /** @param onChange called when a certificate is added or expires */
  constructor(private readonly onChange: () => void) {}

  /** Trusts `certificate` as the member `name` for the next `ttlMs` milliseconds. */
  add(name: string, certificate: string, fingerprint: string, ttlMs: number): void {
    clearTimeout(this.#byFingerprint.get(fingerprint)?.timer);
    const timer = setTimeout(() => {
      this.#byFingerprint.delete(fingerprint);
      this.onChange();
    }, ttlMs).unref();
    this.#byFingerprint.set(fingerprint, { name, certificate, timer });
    this.onChange();
  }

  find(fingerprint: string): { readonly name: string; readonly certificate: string } | undefined {
    return this.#byFingerprint.get(fingerprint);
  }

  /** The announced certificates of the members in `names`. */
  certificatesOf(names: ReadonlySet<string>): string[] {
    return [...this.#byFingerprint.values()]
      .filter(({ name }) => names.has(name))
      .map(({ certificate }) => certificate);
  }

  /** Removes all certificates without calling `onChange`. */
  clear(): void {
    for (const { timer } of this.#byFingerprint.values()) clearTimeout(timer);
    this.#byFingerprint.clear();
  }
}
