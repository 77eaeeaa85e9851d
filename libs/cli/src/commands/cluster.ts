/** `microctl cluster list`: lists the members. */
import { X509Certificate } from 'node:crypto';
import { clusterMemberSchema, rawFields } from '@microcluster/nest/internal/protocol';
import type { z } from 'zod';
import { localAppOf, parseResponse, withDaemon, type Connection } from '../connection.js';
import { describeError } from '../errors.js';
import { assertFormat, printListing, type Format } from '../output/render.js';
import { roleLabel } from '../output/role-label.js';
import type { Settings } from '../settings.js';

/** The fields are in the API's order, which the YAML output keeps. */
const member = rawFields(clusterMemberSchema, [
  'name',
  'address',
  'certificate',
  'role',
  'schema_internal_version',
  'schema_external_version',
  'last_heartbeat',
  'status',
  'witness',
]);
type Member = z.infer<typeof member>;

/** Prints the members of the cluster. */
export async function listMembers(settings: Settings, format: string): Promise<void> {
  assertFormat(format);
  await withDaemon(settings, (daemon) => printMembers(settings, daemon, format));
}

/** Like {@link listMembers}, over an existing connection. */
export async function printMembers(
  settings: Settings,
  daemon: Connection,
  format: Format,
): Promise<void> {
  const response = await daemon.request('GET', '/core/1.0/cluster', {
    onAge: (seconds) =>
      settings.terminal.err(
        `Warning: this member cannot reach a leader, and may itself be cut off; the names and roles are ${seconds} s old\n`,
      ),
  });
  const members = parseResponse(member.array().nullable(), 'the list of members', response) ?? [];
  await printListing(settings, format, {
    header: ['NAME', 'ADDRESS', 'ROLE', 'FINGERPRINT', 'STATUS'],
    rows: members.map((m) => [m.name, m.address, roleLabel(m), fingerprint(m), m.status]),
    objects: format === 'yaml' ? members.map(nestIdentity) : response,
  });
}

/** Prints the members as this machine's files list them, and the log position of this member. Needs no daemon. */
export async function listLocalMembers(settings: Settings, format: string): Promise<void> {
  assertFormat(format);
  const app = await localAppOf(settings);
  const members = await app.getDqliteClusterMembers();
  // Tolerate an unreadable log, because the list is needed to recover from another member.
  const own = await app.getLogPosition().catch((error: unknown) => {
    settings.terminal.err(`Warning: the log position is unknown. ${describeError(error)}\n`);
    return undefined;
  });
  await printListing(settings, format, {
    header: ['ID', 'NAME', 'ADDRESS', 'ROLE', 'LOG TERM', 'LOG INDEX'],
    rows: members.map((m) => {
      const position = m.id === own?.id ? [String(own.term), String(own.index)] : ['', ''];
      return [String(m.id), m.name, m.address, m.role, ...position];
    }),
    objects: members.map((m) =>
      m.id === own?.id ? { ...m, log_term: own.term, log_index: own.index } : m,
    ),
  });
}

function fingerprint(m: Member): string {
  if (m.certificate === '') return '';
  try {
    return new X509Certificate(m.certificate).fingerprint256.replaceAll(':', '').toLowerCase();
  } catch (error) {
    throw new Error(`The certificate of "${m.name}" cannot be read`, { cause: error });
  }
}

/** In YAML, the three fields that identify a member are one object. */
function nestIdentity({ name, address, certificate, ...rest }: Member): unknown {
  return { clustermemberlocal: { name, address, certificate }, ...rest };
}
