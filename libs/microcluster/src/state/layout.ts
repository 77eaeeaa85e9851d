/**
 * Declares every entry of a state directory. The wipe, the permission check and the ownership repair derive their file
 * lists from these declarations, and a test checks docs/internals/state-files.md against them.
 */

/** A directory, relative to the state directory. `''` is the state directory itself. */
export type StateSubdirectory = '' | 'database' | 'truststore' | 'certificates';

/**
 * - `member`: part of the member's state. A wipe removes it.
 * - `daemon`: survives a wipe, and the daemon's account must still be able to open it.
 * - `unmanaged`: ignored by the wipe, the permission check and the ownership repair.
 */
export type StateScope = 'member' | 'daemon' | 'unmanaged';

/** A file, directory or socket in the state directory. */
export interface StateEntry {
  readonly directory: StateSubdirectory;
  /** The file name. A placeholder in angle brackets, such as `<name>`, matches any text. */
  readonly name: string;
  /** Matches the file names that belong to this entry. */
  readonly pattern: RegExp;
  readonly scope: StateScope;
  /** The mode that the daemon creates it with; `undefined` if another program chooses the mode. */
  readonly mode?: number;
  readonly isDirectory?: boolean;
  /** Whether it can contain a private key. */
  readonly hasPrivateKey?: boolean;
}

type EntryOptions = Partial<Omit<StateEntry, 'name' | 'mode'>>;

const PLACEHOLDER = /<\w+>/;
const PUBLIC = 0o644;
const PRIVATE = 0o600;

/** The modes of the three files of a key pair, by extension. */
export const KEY_PAIR_MODES = { crt: PUBLIC, key: PRIVATE, ca: PUBLIC } as const;

/** The mode of a new state directory. Other users may traverse it, so that a configured group reaches the socket. */
export const STATE_DIRECTORY_MODE = 0o711;

function entry(name: string, options: EntryOptions = {}): StateEntry {
  const literals = name.split(PLACEHOLDER).map((literal) => literal.replaceAll('.', '\\.'));
  const pattern = new RegExp(`^${literals.join('.*')}$`, 's');
  return { directory: '', name, pattern, scope: 'member', ...options };
}

function file(name: string, mode: number, options?: EntryOptions) {
  return { ...entry(name, options), mode };
}

function folder(name: string, options?: EntryOptions) {
  return file(name, 0o700, { isDirectory: true, ...options });
}

const secret = { hasPrivateKey: true } as const;
const unmanaged = { scope: 'unmanaged' } as const;
const inDatabase = { directory: 'database' } as const;
const inTruststore = { directory: 'truststore' } as const;
const inCertificates = { directory: 'certificates' } as const;

/** The reference page describes the contents of each entry. Released names must never change. */
export const STATE_LAYOUT = {
  controlSocket: file('control.socket', PRIVATE, unmanaged),
  lock: file('node.lock', PRIVATE, { scope: 'daemon' }),
  daemonConfig: file('daemon.yaml', PUBLIC),
  formation: file('formation.json', PRIVATE, { scope: 'daemon' }),
  auditLog: file('audit.json', PRIVATE, { scope: 'daemon' }),
  removalMark: file('removal.mark', PRIVATE, { scope: 'daemon' }),
  setupCode: file('setup-code', PRIVATE, { scope: 'daemon' }),
  keyOrigin: file('key-origin.json', PRIVATE, { scope: 'daemon' }),
  setupMark: file('setup.mark', PRIVATE),
  networkInterface: file('interface.json', PRIVATE),
  backupMark: file('backups.mark', PRIVATE),
  backupSeal: file('backups.seal', PRIVATE, secret),
  // Not `backups`, which an operator may have chosen for the option `backups.directory`.
  automaticBackups: folder('automatic-backups'),
  credentials: file('management-credentials.json', PRIVATE),
  status: file('status.json', PRIVATE),
  repairs: file('repairs.json', PRIVATE),
  clockSkews: file('clocks.json', PRIVATE),
  virtualAddress: file('virtual-address', PUBLIC),
  updateFile: file('update.tar', PRIVATE, { scope: 'daemon' }),
  updateRequest: file('update-request.json', PRIVATE, { scope: 'daemon' }),
  localFiles: folder('features'),

  // Certificates and keys
  serverCertificate: file('server.crt', KEY_PAIR_MODES.crt),
  serverKey: file('server.key', KEY_PAIR_MODES.key, secret),
  serverCa: file('server.ca', KEY_PAIR_MODES.ca),
  nextServerKeyPair: file('.server.next', PRIVATE, secret),
  previousServerKeyPairs: file('.server.previous', PRIVATE, secret),
  clusterCertificate: file('cluster.crt', KEY_PAIR_MODES.crt),
  clusterKey: file('cluster.key', KEY_PAIR_MODES.key, secret),
  clusterCa: file('cluster.ca', KEY_PAIR_MODES.ca),
  announcedClusterCertificates: file('cluster.announced', PUBLIC),
  previousClusterCertificates: file('cluster.previous', PUBLIC),
  managementCertificate: file('management.crt', KEY_PAIR_MODES.crt, { scope: 'daemon' }),
  managementKey: file('management.key', KEY_PAIR_MODES.key, { scope: 'daemon', ...secret }),
  managementCa: file('management.ca', KEY_PAIR_MODES.ca, { scope: 'daemon' }),
  previousManagementKeyPairs: file('.management.previous', PRIVATE, { scope: 'daemon', ...secret }),
  revocationList: entry('ca.crl'),
  exposedKeys: file('exposed-keys.json', PRIVATE),
  certificates: folder('certificates', { scope: 'daemon', ...secret }),
  additionalCertificate: file('<name>.crt', KEY_PAIR_MODES.crt, inCertificates),
  additionalKey: file('<name>.key', KEY_PAIR_MODES.key, { ...inCertificates, ...secret }),
  additionalCa: file('<name>.ca', KEY_PAIR_MODES.ca, inCertificates),
  pendingCertificateUpdates: file('.deliveries.json', PRIVATE, inCertificates),
  truststore: folder('truststore', { scope: 'daemon' }),
  trustEntry: file('<name>.yaml', PUBLIC, inTruststore),

  // The database. The engine's own files are not listed: the directory is handled as a whole.
  database: folder('database'),
  engine: file('engine', PRIVATE, inDatabase),
  failedMigrations: file('failed-updates', PRIVATE, inDatabase),
  releaseHistory: file('releases.json', PRIVATE, inDatabase),
  newestServed: file('newest-served', PRIVATE, inDatabase),
  patch: file('patch.global.sql', PUBLIC),
  applyingPatch: file('patch.global.sql.applying', PRIVATE),

  // Recovery from quorum loss
  recoveryArchive: file('recovery_db.tar.gz', PRIVATE),
  newRecoveryArchive: file('recovery_db.tar.gz.new', PRIVATE, unmanaged),
  appliedRecoveryArchive: file('recovery_db.applied.tar.gz', PRIVATE),
  recoveryArchiveDigest: file('recovery_db.made-here', PRIVATE),
  lostMembers: file('lost-members.json', PRIVATE, inDatabase),
  fencedMembers: file('fenced-members.json', PRIVATE, inDatabase),
  lostMark: file('declared-lost.json', PRIVATE, inDatabase),
  recoveryStaging: folder('recovery_db'),
  recoveryBackup: file('db_backup.<time>.tar.gz', PRIVATE, {
    scope: 'daemon',
    pattern: /^db_backup\./,
  }),

  // Journals
  initializationJournal: file('initialising.json', PRIVATE),
  moveJournal: file('moving.json', PRIVATE),
  recoveryJournal: file('recovering.json', PRIVATE),
  wipeJournal: file('.wipe', PRIVATE, unmanaged),
  serverKeyPairJournal: file('.server.pair', PRIVATE, secret),
  clusterKeyPairJournal: file('.cluster.pair', PRIVATE, secret),
  managementKeyPairJournal: file('.management.pair', PRIVATE, { scope: 'daemon', ...secret }),
  keyPairJournal: file('.<name>.pair', PRIVATE, { ...inCertificates, ...secret }),
  trustJournal: file('.replace.json', PRIVATE, inTruststore),

  // Copies and temporary data
  removedState: folder('removed.<time>', { ...unmanaged, ...secret }),
  operatorKeys: folder('.found-keys', { ...unmanaged, ...secret }),
  replacedOperatorKeys: folder('replaced-keys.<time>', { ...unmanaged, ...secret }),
  scratch: folder('.wiped.<id>', { ...unmanaged, ...secret }),
  temporaryFile: entry('.<id>.tmp', { ...unmanaged, ...secret }),
} as const satisfies Record<string, StateEntry>;

/** The subdirectories in which the member's files may be mixed with an operator's, so each file is handled separately. */
export const SHARED_SUBDIRECTORIES = ['truststore', 'certificates'] as const;

/** The scope of the file `name` in `directory`; `undefined` for a file that is not declared. */
export function scopeOf(directory: StateSubdirectory, name: string): StateScope | undefined {
  return Object.values<StateEntry>(STATE_LAYOUT).find(
    (declared) => declared.directory === directory && declared.pattern.test(name),
  )?.scope;
}

/** The file name of an entry, with `value` in place of its placeholder. */
export function fileNameOf({ name }: StateEntry, value: string): string {
  return name.replace(PLACEHOLDER, () => value);
}
