/** The commands that rotate certificates. */
import { loadOnDemand } from '@microcluster/nest/internal/stat-buffer';
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { KeyPairFiles } from '../commands/certificates.js';
import type { Definitions } from './definitions.js';

export function defineCertificates(program: Command, { perform }: Definitions): void {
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
    .action(
      (
        name: string,
        certificate: string,
        key: string,
        options: { readonly ca?: string },
        command: Command,
      ) =>
        perform(command, async (settings) => {
          const { setCertificate } = await loadOnDemand(
            () => import('../commands/certificates.js'),
          );
          return setCertificate(settings, name, { certificate, key, ...options });
        }),
    );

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
    .action((name: string, _options: object, command: Command) =>
      perform(command, async (settings) => {
        const { resetCertificate } = await loadOnDemand(
          () => import('../commands/certificates.js'),
        );
        return resetCertificate(settings, name);
      }),
    );

  leaf(certificates, 'renew [certificate] [key]', "Rotate this member's certificate", '5m')
    .option('--cluster', 'rotate the cluster certificate instead, on all members')
    .addHelpText(
      'after',
      '\nThe files are PEM. Without them, the daemon generates a certificate that does not expire.',
    )
    .action(
      (
        certificate: string | undefined,
        key: string | undefined,
        options: { readonly cluster?: boolean },
        command: Command,
      ) =>
        perform(command, async (settings) => {
          const { renewCertificate, setCertificate } = await loadOnDemand(
            () => import('../commands/certificates.js'),
          );
          const files = certificate === undefined ? undefined : withKey(certificate, key);
          if (options.cluster === true) return setCertificate(settings, 'cluster', files);
          return renewCertificate(settings, files);
        }),
    );
}

function withKey(certificate: string, key: string | undefined): KeyPairFiles {
  if (key === undefined) throw new Error('Missing key file: pass both the certificate and its key');
  return { certificate, key };
}
