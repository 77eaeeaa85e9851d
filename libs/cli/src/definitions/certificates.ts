/** The commands that rotate certificates. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { Definitions } from './definitions.js';

export function defineCertificates(program: Command, { lazy }: Definitions): void {
  const certificates = groupOf(program.command('certificates').description('Rotate certificates'));
  leaf(
    certificates,
    'set <name> <certificate> <key>',
    'Rotate a certificate to the given key pair, on all members',
    '5m',
  )
    .option('--ca <file>', 'certificate of the CA that signed it')
    .addHelpText(
      'after',
      '\n<name> is "cluster", "management" or the name of an additional server. The files are PEM.',
    )
    .action(lazy(async () => (await import('../commands/certificates.js')).setCertificate));

  leaf(
    certificates,
    'reset <name>',
    'Return a server to its self-signed certificate, on all members',
    '5m',
  )
    .addHelpText(
      'after',
      '\n<name> is "management" or the name of an additional server. The installed key pair is deleted.',
    )
    .action(lazy(async () => (await import('../commands/certificates.js')).resetCertificate));

  leaf(certificates, 'renew [certificate] [key]', "Rotate this member's certificate", '5m')
    .option('--cluster', 'rotate the cluster certificate instead, on all members')
    .addHelpText(
      'after',
      '\nThe files are PEM. Without them, the daemon generates a certificate that does not expire.',
    )
    .action(lazy(async () => (await import('../commands/certificates.js')).renewCertificate));
}
