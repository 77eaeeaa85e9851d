/** `microctl certificates`: rotates the certificate of the cluster, of an additional server, or of this member. */
import { readFile } from 'node:fs/promises';
import { rotationReplySchema } from '@microcluster/nest/internal/protocol';
import { decodeKeyFile } from '@microcluster/nest/operator-input';
import { parseResponse, request } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** The files of a new key pair, all PEM. */
interface KeyPairFiles {
  readonly certificate: string;
  readonly key: string;
  readonly ca?: string | undefined;
}

export function setCertificate(
  settings: Settings,
  name: string,
  certificate: string,
  key: string,
  { ca }: { readonly ca?: string },
): Promise<void> {
  return rotateOnAll(settings, name, { certificate, key, ca });
}

/**
 * Sends a new key pair to all members, and lists those that did not receive it. Without `files`, the daemon generates
 * the pair.
 */
async function rotateOnAll(settings: Settings, name: string, files?: KeyPairFiles): Promise<void> {
  const options =
    files === undefined ? { query: { generate: '1' } } : { body: await wireOf(files) };
  const response = await withProgress(settings, 'Rotating the certificate on all members', () =>
    request(settings, 'PUT', pathOf(name), options),
  );
  const late = reportProblems(settings, response);
  if (name === 'cluster' && late.length > 0) {
    settings.terminal.err(
      'A member gets the new key when it proves its own. If you no longer trust one of these machines, remove it ' +
        'and rotate again. A Go member cannot catch up: copy cluster.crt and cluster.key to ' +
        'its state directory, and restart it.\n',
    );
  }
  const owner = name === 'cluster' ? 'the cluster' : `the server "${name}"`;
  settings.terminal.out(`Replaced the certificate of ${owner}${exceptOn(late)}.\n`);
}

/** Deletes the key pair that was installed for a server, on all members. */
export async function resetCertificate(settings: Settings, name: string): Promise<void> {
  const response = await withProgress(settings, 'Resetting the certificate on all members', () =>
    request(settings, 'DELETE', pathOf(name)),
  );
  const late = reportProblems(settings, response);
  settings.terminal.out(`Reset the certificate of the server "${name}"${exceptOn(late)}.\n`);
}

/** Rotates the certificate that identifies this member to its peers, or the cluster's. Without files, the daemon generates it. */
export async function renewCertificate(
  settings: Settings,
  certificate: string | undefined,
  key: string | undefined,
  { cluster }: { readonly cluster?: boolean },
): Promise<void> {
  const files = certificate === undefined ? undefined : withKey(certificate, key);
  if (cluster === true) return rotateOnAll(settings, 'cluster', files);
  const body = files === undefined ? undefined : await wireOf(files);
  await withProgress(settings, 'Rotating the certificate of this member', () =>
    request(settings, 'POST', '/core/control/certificate', body === undefined ? {} : { body }),
  );
  settings.terminal.out('Replaced the certificate of this member.\n');
}

function withKey(certificate: string, key: string | undefined): KeyPairFiles {
  if (key === undefined) throw new Error('Missing key file: pass both the certificate and its key');
  return { certificate, key };
}

function pathOf(name: string): string {
  return `/core/1.0/cluster/certificates/${encodeURIComponent(name)}`;
}

/** @returns the members that have missed the change */
function reportProblems({ terminal }: Settings, response: unknown): string[] {
  const reply = parseResponse(rotationReplySchema, 'the new certificate', response);
  const { members = {}, warnings = [] } = reply;
  for (const warning of warnings) terminal.err(`Warning: ${warning}\n`);
  for (const [member, reason] of Object.entries(members)) terminal.err(`${member}: ${reason}\n`);
  return Object.keys(members);
}

function exceptOn(members: readonly string[]): string {
  return members.length === 0 ? '' : `, except on ${members.join(', ')}`;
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
