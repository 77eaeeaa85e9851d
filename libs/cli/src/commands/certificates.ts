/** `microctl certificates`: rotates the certificate of the cluster, of an additional server, or of this member. */
import { readFile } from 'node:fs/promises';
import { rotationReplySchema } from '@microcluster/nest/internal/protocol';
import { decodeKeyFile } from '@microcluster/nest/operator-input';
import { parseResponse, request } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** The files of a new key pair, all PEM. */
export interface KeyPairFiles {
  readonly certificate: string;
  readonly key: string;
  readonly ca?: string;
}

/**
 * Sends a new key pair to all members, and lists those that did not receive it. Without `files`, the daemon generates
 * the pair.
 */
export async function setCertificate(
  settings: Settings,
  name: string,
  files?: KeyPairFiles,
): Promise<void> {
  const options =
    files === undefined ? { query: { generate: '1' } } : { body: await wireOf(files) };
  const response = await withProgress(settings, 'Rotating the certificate on all members', () =>
    request(settings, 'PUT', `/core/1.0/cluster/certificates/${encodeURIComponent(name)}`, options),
  );
  const { members = {} } = parseResponse(rotationReplySchema, 'the new certificate', response);
  for (const [member, reason] of Object.entries(members)) {
    settings.terminal.err(`${member}: ${reason}\n`);
  }
  const late = Object.keys(members);
  if (name === 'cluster' && late.length > 0) {
    settings.terminal.err(
      'A member gets the new key when it proves its own. If you no longer trust one of these machines, remove it ' +
        'and rotate again. A Go member or an earlier release cannot catch up: copy cluster.crt and cluster.key to ' +
        'its state directory, and restart it.\n',
    );
  }
  const owner = name === 'cluster' ? 'the cluster' : `the server "${name}"`;
  const except = late.length === 0 ? '' : `, except on ${late.join(', ')}`;
  settings.terminal.out(`Replaced the certificate of ${owner}${except}.\n`);
}

/** Rotates the certificate that identifies this member to its peers. Without `files`, the daemon generates it. */
export async function renewCertificate(settings: Settings, files?: KeyPairFiles): Promise<void> {
  const body = files === undefined ? undefined : await wireOf(files);
  await withProgress(settings, 'Rotating the certificate of this member', () =>
    request(settings, 'POST', '/core/control/certificate', body === undefined ? {} : { body }),
  );
  settings.terminal.out('Replaced the certificate of this member.\n');
}

async function wireOf({ certificate, key, ca }: KeyPairFiles) {
  return {
    cert: await read(certificate),
    key: await read(key),
    ca: ca === undefined ? '' : await read(ca),
  };
}

async function read(file: string): Promise<string> {
  const bytes = await readFile(file).catch((cause: unknown) => {
    throw new Error(`Cannot read "${file}": check the path and your permissions`, { cause });
  });
  return decodeKeyFile(bytes, file);
}
