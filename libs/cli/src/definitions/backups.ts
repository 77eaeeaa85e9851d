/** The commands that manage the cluster's backups, and the flags that select a backup. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { SourceFlags } from '../commands/backup-location.js';
import { FORMATS, type Definitions } from './definitions.js';

const LOCATIONS = '\nThe backup is a file, s3://BUCKET/KEY or member://MEMBER/FILE.';
const ACCESS_KEY =
  '\nThe access key comes from --credentials-file, or from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.\n' +
  'Without them, the command uses the stored key, or prompts for one if the endpoint is new.';

const loadStored = () => import('../commands/stored-backups.js');
const loadSettings = () => import('../commands/backup-settings.js');

export function defineBackups(program: Command, { lazy }: Definitions): void {
  const backups = groupOf(program.command('backups').description("Manage the cluster's backups"));
  withS3Options(leaf(backups, 'list [location]', 'List the stored backups', '0'))
    .option('-f, --format <format>', FORMATS, 'table')
    .addHelpText(
      'after',
      '\nThe location is a directory, s3://BUCKET/PREFIX or member://MEMBER. Default: all members and S3.',
    )
    .action(
      lazy(async () => (await import('../commands/list-backups.js')).list, { needs: 'nothing' }),
    );
  leaf(backups, 'take', 'Take a backup now, and store it on the member and in S3', '0').action(
    lazy(async () => (await loadStored()).take),
  );
  withS3Options(leaf(backups, 'download <backup> [file]', 'Save a backup as it is stored', '0'))
    .option('-y, --yes', 'overwrite the file if it exists; required for that without a terminal')
    .addHelpText('after', `${LOCATIONS} An encrypted backup stays encrypted.`)
    .action(lazy(async () => (await loadStored()).download, { needs: 'nothing' }));
  withSourceOptions(
    leaf(backups, 'verify [backup]', 'Check that a backup is intact and can be decrypted', '0'),
  ).action(lazy(async () => (await loadStored()).verify, { needs: 'nothing' }));

  leaf(backups, 'settings', "Show the backup settings, and the members' overrides", '30s')
    .option('-f, --format <format>', FORMATS, 'table')
    .action(lazy(async () => (await loadSettings()).show));
  const set = leaf(backups, 'set', 'Change the backup settings of the whole cluster', '30s')
    .option('--time <HH:MM>', 'time of the daily backup')
    .option('--time-zone <zone>', "such as Europe/Berlin; default with --time: this machine's")
    .addOption(new Option('--clear-time', 'back up a day after the last backup').conflicts('time'))
    .option('--keep <count>', 'number of backups that each destination keeps', parseCount)
    .option(
      '--recipient <key>',
      'age public key that replaces the stored ones; can be repeated',
      (key, keys: string[] = []) => [...keys, key],
    );
  withDestinationOptions(set)
    .addOption(
      new Option(
        '--clear-s3',
        'stop storing backups in S3, and delete the stored access key',
      ).conflicts(['s3Url', 'endpoint', 'addressingStyle', 'region', 'credentialsFile']),
    )
    .action(lazy(async () => (await loadSettings()).set));
  withDestinationOptions(
    leaf(backups, 'test', 'Test the S3 destination, or the one that the flags describe', '5m'),
  ).action(lazy(async () => (await loadSettings()).test));
  leaf(backups, 'create-key <file>', 'Create an encryption key, and store its public key', '30s')
    .option('-y, --yes', 'replace the stored public keys; required for that without a terminal')
    .addHelpText('after', '\nOnly the file has the private key. Keep it outside the cluster.')
    .action(lazy(async () => (await loadSettings()).createKey));
}

export function withSourceOptions(command: Command): Command {
  command
    .option(
      '--latest',
      "use the newest backup in a directory, S3 prefix or member; default: the daemon's",
    )
    .option('-i, --identity <file>', 'decrypt with the age private key in this file')
    .addHelpText('after', LOCATIONS)
    .hook('preAction', () => {
      if (command.args.length > 0 || command.opts<SourceFlags>().latest === true) return;
      command.error(
        "error: missing required argument 'backup'; pass a file, an s3:// or member:// URL, or --latest",
      );
    });
  return withS3Options(command);
}

function withDestinationOptions(command: Command): Command {
  command.option('--s3-url <url>', 'destination, as s3://BUCKET/PREFIX');
  return withS3Options(command).addHelpText('after', ACCESS_KEY);
}

function withS3Options(command: Command): Command {
  return command
    .option('--endpoint <url>', 'URL of the S3 server [env: AWS_ENDPOINT_URL_S3]')
    .option('--addressing-style <style>', 'path, or virtual for the bucket in the host name')
    .option('--region <region>', 'region of the bucket [env: AWS_REGION]')
    .option('--credentials-file <file>', 'AWS credentials file, instead of AWS_ACCESS_KEY_ID');
}

function parseCount(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Pass a whole number, such as 7');
}
