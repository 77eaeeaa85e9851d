/** The commands that rotate certificates. */
import type { Command } from 'commander';
import { groupOf, leaf } from '../command-line.js';
import type { KeyPairFiles } from '../commands/certificates.js';
import type { Definitions } from './definitions.js';

export function defineCertificates(program: Command, { perform }: Definitions): void {
  const certificates = groupOf(
    program.command('certificates').description('Replace certificates on all members'),
  );
  leaf(certificates, 'set <name> <certificate> <key>', 'Replace a certificate and its key', '5m')
    .option('--ca <file>', 'certificate of the authority that signed it')
    .addHelpText(
      'after',
      '\nThe name is "cluster", or that of an additional server; the files are PEM.',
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
          const { setCertificate } = await import('../commands/certificates.js');
          return setCertificate(settings, name, { certificate, key, ...options });
        }),
    );

  leaf(certificates, 'renew [certificate] [key]', "Replace this member's own certificate", '5m')
    .option('--cluster', 'that of the cluster instead, on all members')
    .addHelpText(
      'after',
      '\nWithout files, which are PEM, the daemon makes a certificate that is valid for ten years.',
    )
    .action(
      (
        certificate: string | undefined,
        key: string | undefined,
        options: { readonly cluster?: boolean },
        command: Command,
      ) =>
        perform(command, async (settings) => {
          const { renewCertificate, setCertificate } = await import('../commands/certificates.js');
          const files = certificate === undefined ? undefined : withKey(certificate, key);
          if (options.cluster === true) return setCertificate(settings, 'cluster', files);
          return renewCertificate(settings, files);
        }),
    );
}

function withKey(certificate: string, key: string | undefined): KeyPairFiles {
  if (key === undefined) throw new Error('Give the key of the certificate as well');
  return { certificate, key };
}
