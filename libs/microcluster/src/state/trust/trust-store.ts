/** The trusted members: an in-memory index over one file per member (protocol.md, "Trust store"). */
import path from 'node:path';
import type { EventLogger, WarningEvent } from '../../errors/log-events.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { fingerprintOf } from '../certificates/inspect.js';
import { SerialQueue } from '../../async/serial-queue.js';
import { AnnouncedCertificates } from './announced-certificates.js';
import { DirectoryWatcher } from './directory-watcher.js';
import {
  deleteTrustFiles,
  finishReplacement,
  readTrustFiles,
  replaceTrustFiles,
  sameEntry,
  trustFileName,
  writeTrustFile,
  type TrustFileCache,
  type TrustFiles,
} from './trust-files.js';
import { TrustedConnections } from './trusted-connections.js';
import { trustEntry, type TrustEntry, type TrustedMember } from './trusted-member.js';

/** Receives warnings for the operator. A Nest logger satisfies this interface. */
export type TrustLogger = Pick<EventLogger, 'warn'>;

export interface TrustStoreOptions {
  /** Default: no logging. */
  readonly logger?: TrustLogger;
}

export interface ReplaceOptions {
  /**
   * Names that the new list must contain, such as this member's and the sender's. A list that lacks one is rejected.
   */
  readonly required?: readonly string[];
}

/**
 * Watches its directory, so manual edits take effect immediately. If a file becomes invalid, its last valid entry is
 * kept. If the directory becomes empty, all entries are kept.
 */
export class TrustStore {
  /** Checked after each change of the store. */
  readonly connections = new TrustedConnections();
  readonly #directory: string;
  readonly #logger: TrustLogger;
  readonly #listeners = new Set<(members: readonly TrustEntry[]) => void>();
  /** The last valid entry of each file. */
  #files: ReadonlyMap<string, TrustEntry> = new Map();
  readonly #cache: TrustFileCache = new Map();
  #byName: ReadonlyMap<string, TrustEntry> = new Map();
  #byAddress: ReadonlyMap<string, TrustEntry> = new Map();
  #byFingerprint: ReadonlyMap<string, TrustEntry> = new Map();
  readonly #announced = new AnnouncedCertificates(() => this.#notifyListeners());
  /** The last logged error of each invalid file, so that each error is logged once. */
  #loggedErrors: ReadonlyMap<string, string> = new Map();
  #watcher: DirectoryWatcher | undefined;
  readonly #queue = new SerialQueue();
  #closed = false;

  private constructor(directory: string, options: TrustStoreOptions) {
    this.#directory = directory;
    this.#logger = options.logger ?? { warn: () => undefined };
  }

  /** Opens an existing directory. Completes an interrupted replacement, loads the files and starts watching. */
  static async open(directory: string, options: TrustStoreOptions = {}): Promise<TrustStore> {
    const store = new TrustStore(directory, options);
    // Start watching before loading, so that no change in between is missed.
    store.#watcher = new DirectoryWatcher(
      directory,
      () =>
        void store
          .reload()
          .catch((error: unknown) => store.#warn('trust-reload-failed', { error })),
      (error) => store.#warn('trust-watch-degraded', { error }),
    );
    try {
      await store.reload();
    } catch (error) {
      await store.close();
      throw error;
    }
    return store;
  }

  /** All members, ordered by name. */
  list(): TrustEntry[] {
    return [...this.#byName.values()];
  }

  byName(name: string): TrustEntry | undefined {
    return this.#byName.get(name);
  }

  /** @param address need not be in canonical form */
  byAddress(address: string): TrustEntry | undefined {
    return this.#byAddress.get(Address.tryParse(address)?.toString() ?? address);
  }

  /** @param fingerprint lower-case hex SHA-256 of the certificate's DER */
  byFingerprint(fingerprint: string): TrustEntry | undefined {
    const entry = this.#byFingerprint.get(fingerprint);
    if (entry !== undefined) return entry;
    const announced = this.#announced.find(fingerprint);
    const member = announced === undefined ? undefined : this.#byName.get(announced.name);
    if (announced === undefined || member === undefined) return undefined;
    return { ...member, certificate: announced.certificate, fingerprint };
  }

  /** All trusted certificates, in PEM: those in {@link list}, and the announced ones. */
  certificates(): string[] {
    const own = this.list().map(({ certificate }) => certificate);
    const announced = this.#announced.certificatesOf(new Set(this.#byName.keys()));
    return [...new Set([...own, ...announced])];
  }

  /**
   * Trusts both the member's current certificate and `certificate` (PEM) for `ttlMs`, because the member is about to
   * rotate. Nothing is written to disk. If the member is removed from the store, neither certificate is trusted.
   *
   * @throws MicroclusterError `RECORD_NOT_FOUND` if `name` is not in the store
   */
  announce(name: string, certificate: string, ttlMs: number): void {
    const member = this.#byName.get(name);
    if (member === undefined) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `Trusted member "${name}"` });
    }
    this.#announced.add(name, member.certificate, member.fingerprint, ttlMs);
    this.#announced.add(name, certificate, fingerprintOf(certificate), ttlMs);
  }

  /** Calls `listener` after each change, including manual edits. @returns a function that unsubscribes */
  onChange(listener: (members: readonly TrustEntry[]) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Adds a member.
   *
   * @throws MicroclusterError `CONFLICT` if the name is taken; InvalidValueError if the member is invalid
   */
  async add(member: TrustedMember): Promise<void> {
    const entry = trustEntry(member);
    await this.#exclusive(async () => {
      this.#applyFiles(await this.#read());
      const file = trustFileName(entry.name);
      if (this.#byName.has(entry.name)) {
        throw conflict(`A remote with name "${entry.name}" already exists`);
      }
      if (this.#files.has(file)) {
        throw conflict(`Remote at "${path.join(this.#directory, file)}" already exists`);
      }
      await writeTrustFile(this.#directory, entry);
      this.#set(new Map([...this.#files, [file, entry]]));
    });
  }

  /**
   * Replaces all members atomically. Does not write to disk if nothing changes.
   *
   * @throws MicroclusterError `BAD_REQUEST` if the list is empty, has a duplicate name or lacks a required one;
   * InvalidValueError if an entry is invalid. The store is unchanged in these cases.
   */
  async replace(members: readonly TrustedMember[], options: ReplaceOptions = {}): Promise<void> {
    const entries = members.map(trustEntry);
    const files = new Map(entries.map((entry) => [trustFileName(entry.name), entry]));
    if (entries.length === 0) throw badRequest('Received empty remotes');
    if (files.size < entries.length) throw badRequest('Received remotes with equal names');
    for (const name of options.required ?? []) {
      if (!files.has(trustFileName(name))) {
        throw badRequest(`Received remotes without "${name}", which must stay trusted`);
      }
    }
    await this.#exclusive(async () => {
      const current = await this.#read();
      if (current.invalidFiles.size > 0 || !sameFiles(current.entries, files)) {
        await replaceTrustFiles(this.#directory, entries, this.#cache);
      }
      this.#set(files);
    });
  }

  /**
   * Changes the address of a member. Does nothing if it is not in the store.
   *
   * @throws InvalidValueError if the address is invalid
   */
  async setAddress(name: string, address: string): Promise<void> {
    await this.#exclusive(async () => {
      this.#applyFiles(await this.#read());
      const member = this.#byName.get(name);
      if (member === undefined || member.address === address) return;
      const entry = trustEntry({ ...member, address });
      await writeTrustFile(this.#directory, entry);
      this.#set(new Map([...this.#files, [trustFileName(name), entry]]));
    });
  }

  /**
   * Removes a member.
   *
   * @returns whether the member was in the store
   * @throws MicroclusterError `BAD_REQUEST` if it is the last member
   */
  async remove(name: string): Promise<boolean> {
    return this.#exclusive(async () => {
      this.#applyFiles(await this.#read());
      if (!this.#byName.has(name)) return false;
      const rest = new Map([...this.#files].filter(([, entry]) => entry.name !== name));
      if (rest.size === 0) throw badRequest('Received empty remotes');
      const obsolete = [...this.#files.keys()].filter((file) => !rest.has(file));
      await deleteTrustFiles(this.#directory, obsolete);
      this.#set(rest);
      return true;
    });
  }

  /** Reads the directory again. */
  async reload(): Promise<void> {
    await this.#exclusive(async () => this.#applyFiles(await this.#read()));
  }

  /** Discards the in-memory entries and reloads, even if the directory is empty. Call this after a wipe. */
  async reset(): Promise<void> {
    await this.#exclusive(async () => {
      this.#announced.clear();
      this.#set(new Map());
      this.#applyFiles(await this.#read());
    });
  }

  /** Stops watching and waits for any change in progress. Lookups keep working. Idempotent. */
  async close(): Promise<void> {
    this.#watcher?.close();
    this.#closed = true;
    this.#announced.clear();
    this.#listeners.clear();
    await this.#queue.run(async () => undefined);
  }

  /** Reads the directory, after completing a replacement that a crash or a full disk interrupted. */
  async #read(): Promise<TrustFiles> {
    const parseError = await finishReplacement(this.#directory);
    if (parseError !== undefined)
      this.#warn('trust-plan-unreadable', { error: parseError.message });
    return readTrustFiles(this.#directory, this.#cache);
  }

  /** Updates the index from the files. An invalid file keeps its last valid entry. */
  #applyFiles(read: TrustFiles): void {
    this.#logInvalidFiles(read.invalidFiles);
    const files = new Map(read.entries);
    for (const file of read.invalidFiles.keys()) {
      const lastGood = this.#files.get(file);
      if (lastGood !== undefined) files.set(file, lastGood);
    }
    if (files.size === 0 && this.#files.size > 0) {
      this.#warn('trust-files-missing', { directory: this.#directory, kept: this.#files.size });
      return;
    }
    this.#set(files);
  }

  #set(files: ReadonlyMap<string, TrustEntry>): void {
    const changed = !sameFiles(this.#files, files);
    this.#files = files;
    if (!changed) return;
    const entries = [...files].toSorted(([a], [b]) => (a < b ? -1 : 1));
    // If two files declare the same member name, the file that is named after the member wins.
    const named = entries.toSorted(
      ([a, x], [b, y]) => Number(a === trustFileName(x.name)) - Number(b === trustFileName(y.name)),
    );
    const byName = new Map(named.map(([, entry]) => [entry.name, entry]));
    const members = [...byName.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
    this.#byName = new Map(members.map((entry) => [entry.name, entry]));
    this.#byAddress = new Map(members.map((entry) => [entry.address, entry]));
    this.#byFingerprint = new Map(members.map((entry) => [entry.fingerprint, entry]));
    this.#notifyListeners();
  }

  #notifyListeners(): void {
    this.connections.closeUntrusted();
    const members = this.list();
    for (const listener of this.#listeners) {
      try {
        listener(members);
      } catch (error) {
        this.#warn('trust-listener-failed', { error });
      }
    }
  }

  #logInvalidFiles(invalidFiles: ReadonlyMap<string, Error>): void {
    for (const [file, parseError] of invalidFiles) {
      if (this.#loggedErrors.get(file) === parseError.message) continue;
      const kept = this.#files.has(file);
      const location = path.join(this.#directory, file);
      this.#warn('trust-file-invalid', {
        file: location,
        error: parseError.message,
        lastGoodKept: kept,
      });
    }
    this.#loggedErrors = new Map(
      [...invalidFiles].map(([file, parseError]) => [file, parseError.message]),
    );
  }

  #warn(event: WarningEvent, fields: Readonly<Record<string, unknown>>): void {
    this.#logger.warn({ event, ...fields });
  }

  /** Serializes changes. */
  #exclusive<T>(change: () => Promise<T>): Promise<T> {
    return this.#queue.run(() => {
      if (this.#closed) {
        throw new MicroclusterError('UNAVAILABLE', { reason: 'The trust store is closed' });
      }
      return change();
    });
  }
}

function sameFiles(
  a: ReadonlyMap<string, TrustEntry>,
  b: ReadonlyMap<string, TrustEntry>,
): boolean {
  if (a.size !== b.size) return false;
  return [...a].every(([file, entry]) => {
    const other = b.get(file);
    return other !== undefined && sameEntry(entry, other);
  });
}

function conflict(reason: string): MicroclusterError {
  return new MicroclusterError('CONFLICT', { reason });
}
