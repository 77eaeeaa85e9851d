/** Decides from the flags and the environment which daemon a command talks to. Nothing else reads those flags. */
import type { Command } from 'commander';
import type { Settings } from './settings.js';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The global flags that select the daemon. */
export interface TargetFlags {
  readonly stateDir?: string;
  readonly url?: string;
  readonly apiTokenFile?: string;
  readonly fingerprint?: string;
  readonly caFile?: string;
}

/** What a command needs: a daemon anywhere, the state directory on this machine, or neither. */
export type Needs = 'daemon' | 'state-directory' | 'nothing';

export type Target = Pick<Settings, 'stateDir' | 'remote'>;

export const TARGET_OPTIONS = {
  '--state-dir <dir>': 'state directory of the daemon [env: STATE_DIR]',
  '--url <url>':
    'management server of a member, instead of a state directory [env: MICROCLUSTER_URL]',
  '--api-token-file <file>': 'API token for --url [env: MICROCLUSTER_API_TOKEN_FILE]',
  '--fingerprint <sha256>':
    'trust the certificate with this fingerprint [env: MICROCLUSTER_FINGERPRINT]',
  '--ca-file <file>': "trust this CA instead of the system's [env: MICROCLUSTER_CA_FILE]",
} as const;

/** Resolves the target of one command line. It reads the token file only once, because that can be a pipe. */
export class TargetResolver {
  #remote: Promise<Target> | undefined;

  constructor(private readonly environment: Environment) {}

  /** Whether the flags or the environment name a daemon. */
  isGiven({ stateDir, url }: TargetFlags): boolean {
    const { STATE_DIR, MICROCLUSTER_URL } = this.environment;
    return Boolean(stateDir || url || STATE_DIR || MICROCLUSTER_URL);
  }

  /** Whether they name a management server. */
  isRemote({ stateDir, url }: TargetFlags): boolean {
    return Boolean(url || (!stateDir && this.environment['MICROCLUSTER_URL']));
  }

  /** @throws Error if the target is missing, ambiguous or invalid, or does not provide what the command `needs` */
  async resolve(flags: TargetFlags, needs: Needs): Promise<Target> {
    const { stateDir, url } = this.#choose(flags);
    if (url !== undefined) {
      if (needs === 'state-directory') throw needsStateDirectory();
      this.#remote ??= this.#readRemote(url, flags);
      return this.#remote;
    }
    if (flags.apiTokenFile ?? flags.fingerprint ?? flags.caFile)
      throw new Error('--api-token-file, --fingerprint and --ca-file need --url');
    if (stateDir !== undefined) {
      const { stateDirectoryPath } = await import('@microcluster/nest/operator-input');
      return { stateDir: stateDirectoryPath(stateDir) };
    }
    if (needs === 'nothing') return { stateDir: '' };
    throw new Error('Missing state directory: pass --state-dir or set STATE_DIR');
  }

  /** A flag overrides both variables. Guessing between two targets could change the wrong cluster. */
  #choose({ stateDir, url }: TargetFlags): Pick<TargetFlags, 'stateDir' | 'url'> {
    if (url === '') throw new Error('The value of --url is empty');
    if (stateDir && url) throw new Error('Pass either --state-dir or --url, not both');
    if (stateDir) return { stateDir };
    if (url) return { url };
    const { STATE_DIR, MICROCLUSTER_URL } = this.environment;
    if (stateDir === '' && MICROCLUSTER_URL) throw new Error('The value of --state-dir is empty');
    if (STATE_DIR && MICROCLUSTER_URL) {
      throw new Error(
        'Both STATE_DIR and MICROCLUSTER_URL are set: unset one, or choose with --state-dir or --url',
      );
    }
    if (MICROCLUSTER_URL) return { url: MICROCLUSTER_URL };
    return STATE_DIR ? { stateDir: STATE_DIR } : {};
  }

  async #readRemote(url: string, flags: TargetFlags): Promise<Target> {
    const { MICROCLUSTER_API_TOKEN_FILE, MICROCLUSTER_FINGERPRINT, MICROCLUSTER_CA_FILE } =
      this.environment;
    const apiTokenFile = flags.apiTokenFile ?? MICROCLUSTER_API_TOKEN_FILE;
    if (!apiTokenFile) {
      throw new Error(
        'Missing API token: pass --api-token-file or set MICROCLUSTER_API_TOKEN_FILE. To create a token, run "microctl api-tokens create" on a member',
      );
    }
    // Either flag replaces both variables, which describe the certificate of another server.
    const { fingerprint, caFile } =
      (flags.fingerprint ?? flags.caFile) === undefined
        ? {
            fingerprint: MICROCLUSTER_FINGERPRINT || undefined,
            caFile: MICROCLUSTER_CA_FILE || undefined,
          }
        : flags;
    const { readManagementTarget, RemoteMicrocluster } = await import('@microcluster/nest/client');
    const files = { url, apiTokenFile, fingerprint: fingerprint?.split(','), caFile };
    return { stateDir: '', remote: new RemoteMicrocluster(await readManagementTarget(files)) };
  }
}

export function needsStateDirectory(): Error {
  return new Error(
    "This command needs the member's state directory, so it does not work with --url. Run it on the member's machine, with --state-dir",
  );
}

/** The target flags of the program that `command` belongs to. A subcommand's own option of the same name is not one. */
export function targetFlagsOf(command: Command): TargetFlags {
  return command.parent === null ? command.opts() : targetFlagsOf(command.parent);
}
