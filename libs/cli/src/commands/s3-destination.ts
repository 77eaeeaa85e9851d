/** Builds the S3 destination that `backups set` and `backups test` send. */
import type {
  ClusterBackupSettings,
  S3Credentials,
  S3DestinationChange,
} from '@microcluster/nest/client';
import {
  hasS3Credentials,
  parseS3Location,
  s3EndpointOf,
  s3RegionOf,
} from '@microcluster/nest/internal/backups';
import type { Settings } from '../settings.js';
import { hasS3Flag, type S3Flags } from './backup-location.js';

export interface DestinationFlags extends S3Flags {
  readonly s3Url?: string;
}

export function namesDestination(flags: DestinationFlags): boolean {
  return flags.s3Url !== undefined || hasS3Flag(flags);
}

/** Flags take precedence over variables. The stored destination comes last, unless the endpoint changes. */
export async function destinationOf(
  settings: Settings,
  flags: DestinationFlags,
  stored: ClusterBackupSettings['s3'],
): Promise<S3DestinationChange> {
  const { env } = process;
  const url = flags.s3Url ?? stored?.url;
  if (url === undefined) {
    throw new Error('The cluster stores no S3 destination. Pass --s3-url s3://BUCKET/PREFIX');
  }
  const named = {
    endpoint: flags.endpoint,
    region: flags.region,
    credentialsFile: flags.credentialsFile,
  };
  const endpoint = s3EndpointOf(named, env) ?? stored?.endpoint;
  const kept = stored !== null && stored.endpoint === endpoint ? stored : undefined;
  const destination = {
    url,
    endpoint,
    region: s3RegionOf(named, env) ?? kept?.region,
    addressing_style: flags.addressingStyle ?? kept?.addressing_style,
  };
  let key: S3Credentials;
  if (hasS3Credentials(named, env)) key = await parseS3Location(url, named, env).credentials();
  else if (kept === undefined) key = await promptForKey(settings);
  else return destination;
  if (key.sessionToken !== undefined) {
    throw new Error(
      'The cluster cannot use temporary credentials, because they expire. Use an access key without AWS_SESSION_TOKEN',
    );
  }
  if (kept !== undefined && flags.credentialsFile === undefined) {
    settings.terminal.err('Using the access key from the environment instead of the stored one\n');
  }
  return { ...destination, access_key_id: key.accessKeyId, secret_access_key: key.secretAccessKey };
}

async function promptForKey({ terminal, signal }: Settings): Promise<S3Credentials> {
  if (!terminal.isInteractive) {
    throw new Error(
      'A new S3 endpoint needs an access key. Pass --credentials-file, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  }
  const ask = async (question: string, isSecret: boolean): Promise<string> => {
    const answer = (await terminal.ask(question, signal, { isSecret })).trim();
    if (answer === '') throw new Error('Aborted; nothing was changed');
    return answer;
  };
  return {
    accessKeyId: await ask('Access key ID: ', false),
    secretAccessKey: await ask('Secret access key: ', true),
  };
}
