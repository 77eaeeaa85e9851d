/**
 * The endpoints of the Core API, one row for each row of their tables in core-api.md and protocol.md.
 *
 * Listeners: `U` is the Unix socket, `N` the core network listener, `P` the pre-init listener, and `A` an additional
 * server, which serves none of these endpoints. A `beforeInit` endpoint is also served while the database is closed,
 * and an `untrusted` endpoint also to untrusted clients. Where Go Microcluster has a known bug, the row has the correct
 * behavior.
 */

/** Where an endpoint is served. */
export type ListenerLetter = 'U' | 'N' | 'P' | 'A';

/** The handler's response to the row's request, which is chosen to reach the handler and change nothing. */
export interface Reached {
  readonly status: number;
  /** The error message. Absent for a success. */
  readonly error?: string | RegExp;
}

/** One endpoint. */
export interface Row {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE' | 'PATCH';
  /** With `{name}` for a variable part, as the protocol writes it. */
  readonly path: string;
  readonly listeners: readonly ListenerLetter[];
  readonly beforeInit: boolean;
  readonly untrusted: boolean;
  /** Also served during shutdown. */
  readonly duringShutdown?: boolean;
  /** `path` with its variable parts filled in. */
  readonly sent: string;
  readonly body?: string;
  /** The handler's response in each state. Absent if a call would change something. */
  readonly reached?: {
    /** Before initialization, if it differs from the response during startup. */
    readonly fresh?: Reached;
    readonly closed?: Reached;
    /** On the pre-init listener, if it differs from the response on the socket. */
    readonly preInit?: Reached;
    readonly open?: Reached;
    /** During shutdown. */
    readonly stopping?: Reached;
    /** On the network, if it differs from the response on the socket. */
    readonly openForMember?: Reached;
  };
}

const all: readonly ListenerLetter[] = ['U', 'N', 'P'];
const internal: readonly ListenerLetter[] = ['U', 'N'];
const local: readonly ListenerLetter[] = ['U'];
const ok: Reached = { status: 200 };
const badCertificate: Reached = {
  status: 400,
  error: 'Certificate must be base64 encoded PEM certificate',
};
const notABus: Reached = {
  status: 400,
  error: /^This endpoint accepts only WebSocket connections/,
};
const invalid: Reached = { status: 400, error: /^Invalid / };
const noSession: Reached = { status: 400, error: /session/ };
const noServer: Reached = {
  status: 400,
  error: 'No matching additional listener found for "none"',
};
const usersOff: Reached = { status: 409, error: /^Built-in users are off/ };
const notFound: Reached = { status: 404, error: 'not found' };
const noInstaller: Reached = { status: 409, error: /^This machine cannot install an update file/ };
const noFounders: Reached = { status: 409, error: /^This daemon has no list of founders/ };
const closedDatabase: Reached = {
  status: 503,
  error: /^Database is (not yet initialized|still starting)$/,
};

/** The response of a failing `readyz`. */
const notReady = (reason: RegExp): Reached => ({
  status: 503,
  error: new RegExp(`^The daemon is not ready: .*${reason.source}`),
});

const row = (
  method: Row['method'],
  path: string,
  listeners: readonly ListenerLetter[],
  beforeInit: boolean,
  untrusted: boolean,
  rest: Partial<Row> = {},
): Row => ({ method, path, listeners, beforeInit, untrusted, sent: path, ...rest });

/* oxfmt-ignore */
export const catalog: readonly Row[] = [
  //   Method    Path                                     L         PI     Untr.
  row('POST',   '/core/control',                          local,    true,  false, {
    body: '{}',
    reached: {
      // Neither bootstrap nor token.
      fresh: { status: 400 },
      closed: { status: 500, error: 'Unable to initialize cluster: Database is still starting' },
      open: { status: 500, error: 'Unable to initialize cluster: Database is online' },
    },
  }),
  row('POST',   '/core/control/shutdown',                 local,    true,  false),
  row('POST',   '/core/control/tokens',                   local,    false, false, {
    body: '{"name":"-c2"}',
    reached: { open: { status: 400, error: 'Token name "-c2" is not a valid FQDN: Name must not start with "-" character' } },
  }),
  row('GET',    '/core/control/tokens',                   local,    false, false, { reached: { open: ok } }),
  row('GET',    '/core/1.0',                              all,      true,  true,  { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/1.0/ready',                        all,      true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/1.0/cluster',                      all,      true,  false, { reached: { closed: closedDatabase, open: ok } }),
  // Our addition. The stream never ends, so `libs/microcluster/src/core-api/operations/events.spec.ts` tests its content.
  row('GET',    '/core/1.0/events',                       internal, true,  false),
  row('DELETE', '/core/1.0/cluster/{name}',               all,      false, false, {
    sent: '/core/1.0/cluster/nobody',
    // The message of Go Microcluster 3.0, which can identify a node by its address.
    reached: { open: { status: 404, error: 'Cluster member "nobody" not found in truststore; please provide a node address' } },
  }),
  // Our addition.
  row('POST',   '/core/1.0/leader',                       internal, false, false, {
    body: '{"member":1}',
    reached: { open: { status: 400 } },
  }),
  row('POST',   '/core/1.0/database/compact',             internal, false, false),
  row('POST',   '/core/1.0/database/verify',              internal, false, false),
  row('DELETE', '/core/1.0/cluster/certificates/{name}',  all,      true,  false, {
    sent: '/core/1.0/cluster/certificates/cluster',
    reached: { closed: { status: 400 }, preInit: { status: 403, error: 'not authorized' }, open: { status: 400 } },
  }),
  row('PUT',    '/core/1.0/cluster/certificates/{name}',  all,      true,  false, {
    sent: '/core/1.0/cluster/certificates/cluster',
    body: '{"cert":"x","key":"x","ca":""}',
    reached: {
      closed: badCertificate,
      // That listener trusts every client, so the application must opt in to certificate changes on it.
      preInit: { status: 403, error: 'not authorized' },
      open: badCertificate,
    },
  }),
  row('GET',    '/core/1.0/daemon/servers',               all,      false, false, { reached: { open: ok } }),
  row('PUT',    '/core/1.0/daemon/servers',               all,      false, false, {
    body: '{"none":{"address":"127.0.0.1:9"}}',
    reached: { open: noServer },
  }),
  // Our additions.
  row('PUT',    '/core/1.0/daemon/servers/{name}',        internal, false, false, {
    sent: '/core/1.0/daemon/servers/none',
    reached: { open: noServer },
  }),
  row('DELETE', '/core/1.0/daemon/servers/{name}',        internal, false, false, {
    sent: '/core/1.0/daemon/servers/none',
    reached: { open: noServer },
  }),
  // Since 3.1.
  row('GET',    '/core/1.0/daemon/config',                all,      false, false, { reached: { open: ok } }),
  row('PUT',    '/core/1.0/daemon/config',                all,      false, false, {
    body: '{"name":"c7","address":"127.0.0.1:9"}',
    reached: { open: { status: 400, error: /^Name is immutable: it is "c1"/ } },
  }),
  row('PATCH',  '/core/1.0/daemon/config',                all,      false, false, {
    body: '{"name":"c7","servers":{"none":{"address":"127.0.0.1:9"}}}',
    reached: { open: noServer },
  }),
  row('DELETE', '/core/1.0/tokens/{name}',                all,      false, false, {
    sent: '/core/1.0/tokens/nobody',
    reached: { open: { status: 404, error: 'CoreTokenRecord not found' } },
  }),
  // Since 3.0.
  row('DELETE', '/core/control/tokens/{name}',            local,    false, false, {
    sent: '/core/control/tokens/nobody',
    reached: { open: { status: 404, error: 'CoreTokenRecord not found' } },
  }),
  // Our additions. This daemon has no formation settings; `test/formation` tests one that has.
  row('POST',   '/core/internal/formation',               ['N'],    true,  true,  { reached: { closed: notFound, open: notFound } }),
  row('GET',    '/core/control/formation/admissions',     local,    false, false, { reached: { open: { status: 200 } } }),
  row('PUT',    '/core/control/formation/admissions/{name}', local, false, false, {
    sent: '/core/control/formation/admissions/nobody',
    reached: { open: noFounders },
  }),
  row('DELETE', '/core/control/formation',                local,    true,  false, { reached: { closed: noFounders, open: noFounders } }),
  row('POST',   '/core/internal/cluster',                 internal, true,  true,  {
    body: '{}',
    reached: { closed: closedDatabase, open: { status: 400, error: /certificate|name/i } },
  }),
  // Wipes the daemon's state for any name, so only its rejections are tested.
  row('PUT',    '/core/internal/cluster/{name}',          internal, false, false, { sent: '/core/internal/cluster/c1' }),
  row('POST',   '/core/internal/database',                internal, true,  false, {
    reached: {
      closed: { status: 400, error: 'Missing or invalid upgrade header' },
      open: { status: 400, error: 'Missing or invalid upgrade header' },
    },
  }),
  row('PATCH',  '/core/internal/database',                internal, true,  false, { reached: { closed: ok, open: ok } }),
  // Go members before 3.0 also serve SQL on the network. Later ones serve it only on the socket, at two paths.
  row('GET',    '/core/internal/sql',                     local,    false, false, { reached: { open: ok } }),
  row('POST',   '/core/internal/sql',                     local,    false, false, {
    body: '{"query":""}',
    reached: { open: { status: 400, error: 'No query provided' } },
  }),
  row('GET',    '/core/control/sql',                      local,    false, false, { reached: { open: ok } }),
  row('POST',   '/core/control/sql',                      local,    false, false, {
    body: '{"query":""}',
    reached: { open: { status: 400, error: 'No query provided' } },
  }),
  // Our additions: Go Microcluster has no backup or restore.
  row('POST',   '/core/control/certificate',              local,    false, false, {
    body: '{"cert":"x","key":"x","ca":""}',
    reached: { open: badCertificate },
  }),
  row('GET',    '/core/control/backup',                   local,    false, false),
  row('GET',    '/core/control/backup-downloads/{id}',    local,    true,  false, {
    sent: '/core/control/backup-downloads/none',
    reached: { closed: { status: 404 }, open: { status: 404 } },
  }),
  row('GET',    '/core/control/backups',                  local,    true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/1.0/rebuild/start-empty',           internal, false, false, { reached: { open: { status: 409 } } }),
  row('GET',    '/core/control/backups/stored',           local,    true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/control/backups/stored',           local,    false, false, { reached: { open: { status: 400 } } }),
  row('GET',    '/core/control/backups/file',             local,    true,  false, { reached: { closed: { status: 404 }, open: { status: 404 } } }),
  row('GET',    '/core/control/backups/head',             local,    true,  false, { reached: { closed: { status: 404 }, open: { status: 404 } } }),
  row('GET',    '/core/control/backups/settings',         local,    false, false, { reached: { open: ok } }),
  row('PATCH',  '/core/control/backups/settings',         local,    false, false, { body: '{"keep":0}', reached: { open: { status: 400 } } }),
  row('POST',   '/core/control/backups/test',             local,    false, false, { body: '{}', reached: { open: { status: 400 } } }),
  row('GET',    '/core/internal/backups',                 internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/backups/overrides',       internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/internal/backups/refresh',         internal, false, false, { body: '{"from":"none"}', reached: { open: ok } }),
  row('GET',    '/core/internal/backups/file',            ['N'],    true,  false, { reached: { closed: { status: 404 }, open: { status: 404 } } }),
  row('GET',    '/core/internal/backups/sealing-key',     ['N'],    true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/control/restore',                  local,    false, false, {
    body: '{}',
    reached: { open: { status: 400, error: /^The backup is not a valid backup: / } },
  }),
  row('POST',   '/core/control/restore-preview',          local,    false, false, {
    body: '{}',
    reached: { open: { status: 400, error: /^The backup is not a valid backup: / } },
  }),
  row('GET',    '/core/control/imports',                  local,    false, false, { reached: { open: ok } }),
  row('POST',   '/core/control/imports/sql',              local,    false, false, {
    body: ';',
    reached: { open: { status: 400, error: 'The script has no statements' } },
  }),
  row('POST',   '/core/control/imports/database',         local,    false, false, {
    body: '{}',
    reached: { open: { status: 400, error: /^The file is not a SQLite database/ } },
  }),
  // Go members accept heartbeats from untrusted clients. That is a bug, and we reject them.
  row('POST',   '/core/internal/heartbeat',               internal, false, false, {
    body: '{"begin_round":true,"leader_address":"127.0.0.1:1"}',
    reached: {
      open: { status: 500, error: 'Attempt to initiate heartbeat from non-leader' },
      openForMember: { status: 403 },
    },
  }),
  row('POST',   '/core/internal/truststore',              internal, true,  false, {
    body: '{}',
    reached: { closed: { status: 400 }, open: { status: 400 } },
  }),
  // Our addition: a member announces its next certificate. Only that member may do so.
  row('PUT',    '/core/internal/truststore/{name}',       internal, true,  false, {
    sent: '/core/internal/truststore/nobody',
    body: '{}',
    reached: {
      closed: { status: 403, error: 'not authorized' },
      open: { status: 403, error: 'not authorized' },
    },
  }),
  row('DELETE', '/core/internal/truststore/{name}',       internal, true,  false, {
    sent: '/core/internal/truststore/nobody',
    reached: {
      closed: { status: 500, error: 'No truststore entry found for node with name "nobody"' },
      open: { status: 500, error: 'No truststore entry found for node with name "nobody"' },
    },
  }),
  row('POST',   '/core/internal/hooks/{hookType}',        internal, false, false, {
    sent: '/core/internal/hooks/on-full-moon',
    body: '{}',
    reached: { open: { status: 500, error: 'No valid hook found for the given type' } },
  }),
  // Our own additions.
  row('POST',   '/core/internal/move/check',              internal, true,  false, {
    body: '{}',
    reached: { closed: { status: 400 }, open: { status: 400 } },
  }),
  row('PUT',    '/core/internal/move',                    internal, false, false, {
    body: '{}',
    reached: { open: { status: 400 } },
  }),
  row('PUT',    '/core/internal/move/announcement',       internal, true,  false, {
    body: '{}',
    reached: { closed: { status: 400 }, open: { status: 400 } },
  }),
  row('GET',    '/core/1.0/livez',                        all,      true,  true,  {
    duringShutdown: true,
    reached: { closed: ok, open: ok, stopping: ok },
  }),
  row('GET',    '/core/1.0/readyz',                       all,      true,  true,  {
    duringShutdown: true,
    reached: {
      closed: notReady(/database: Database is /),
      open: ok,
      stopping: notReady(/daemon: the daemon is shutting down/),
    },
  }),
  row('GET',    '/core/1.0/leaderz',                      all,      true,  true,  {
    duringShutdown: true,
    reached: {
      closed: { status: 503, error: /^The member is not a ready leader: / },
      open: ok,
      stopping: { status: 503, error: /^The member is not a ready leader: / },
    },
  }),
  row('GET',    '/core/1.0/rolloutz',                     all,      true,  true,  {
    duringShutdown: true,
    reached: {
      closed: { status: 503, error: /^A rollout must wait: .*database: Database is / },
      open: ok,
      stopping: { status: 503, error: /^A rollout must wait: daemon: the daemon is shutting down/ },
    },
  }),
  row('GET',    '/core/1.0/metrics',                      local,    true,  false, {
    duringShutdown: true,
    reached: { closed: ok, open: ok, stopping: ok },
  }),
  // Our additions: the first phase of a certificate rotation, and the doctor's report.
  row('PUT',    '/core/internal/certificates/{name}',     internal, true,  false, {
    sent: '/core/internal/certificates/cluster',
    body: '{"cert":"x","key":"x","ca":""}',
    reached: { closed: badCertificate, open: badCertificate },
  }),
  row('DELETE', '/core/internal/certificates/{name}',     internal, true,  false, {
    sent: '/core/internal/certificates/cluster',
    reached: { closed: ok, open: ok },
  }),
  row('GET',    '/core/internal/report',                  internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/storage',                 internal, false, false, { reached: { open: ok } }),
  row('POST',   '/core/internal/verification/marker',     internal, false, false, { body: '{}', reached: { open: { status: 400 } } }),
  row('POST',   '/core/internal/verification/check',      internal, false, false, { body: '{}', reached: { open: { status: 400 } } }),
  row('POST',   '/core/internal/verification/verdict',    internal, false, false, { body: '{}', reached: { open: { status: 400 } } }),
  row('GET',    '/core/internal/leadership',              internal, false, false, { reached: { open: ok } }),
  row('POST',   '/core/internal/leadership',              internal, false, false, { body: '{}', reached: { open: { status: 400 } } }),
  row('GET',    '/core/internal/presence',                internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/running-hooks',           internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/removal-evidence',        internal, true,  true,  { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/split-evidence',          internal, true,  true,  { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/1.0/overview',                     internal, true,  false, { reached: { fresh: ok, closed: closedDatabase, open: ok } }),
  row('GET',    '/core/1.0/doctor',                       internal, true,  false, { reached: { fresh: ok, closed: closedDatabase, open: ok } }),
  row('POST',   '/core/1.0/doctor/repairs/{id}',          internal, true,  false, {
    sent: '/core/1.0/doctor/repairs/0',
    reached: { open: { status: 404, error: /^The doctor does not offer this repair/ } },
  }),
  row('GET',    '/core/1.0/cluster/{name}/removal-plan',  internal, true,  false, {
    sent: '/core/1.0/cluster/c1/removal-plan',
    reached: { fresh: { status: 503, error: /^The removal cannot be planned/ }, closed: closedDatabase, open: ok },
  }),
  row('GET',    '/core/1.0/events/recent',                internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/host-names',              internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/support',                 internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/1.0/support-archive',              local,    true,  false),
  row('GET',    '/core/1.0/audit',                        local,    true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/1.0/audit/entries',                local,    true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/1.0/audit/entries/export',         local,    true,  false, { reached: { closed: invalid, open: invalid } }),
  // Our additions: credentials. `test/credentials` tests them with a management server.
  row('POST',   '/core/control/login-links',              local,    true,  false, { body: '{}', reached: { closed: invalid, open: invalid } }),
  row('POST',   '/core/1.0/sessions',                     internal, true,  false, { body: '{}', reached: { closed: invalid, open: invalid } }),
  row('GET',    '/core/1.0/sessions',                     internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/1.0/sessions/current',             internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('DELETE', '/core/1.0/sessions/current',             internal, true,  false, { reached: { closed: noSession, open: noSession } }),
  row('POST',   '/core/1.0/sessions/current/hand-overs',  internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/1.0/sessions/current/token',       internal, true,  false, { reached: { closed: noSession, open: noSession } }),
  row('DELETE', '/core/1.0/sessions/{id}',                internal, true,  false, {
    sent: '/core/1.0/sessions/none',
    reached: { closed: noSession, open: noSession },
  }),
  row('GET',    '/core/1.0/api-tokens',                   internal, false, false, { reached: { open: ok } }),
  row('POST',   '/core/1.0/api-tokens',                   internal, false, false, { body: '{}', reached: { open: invalid } }),
  row('DELETE', '/core/1.0/api-tokens/{name}',            internal, false, false, {
    sent: '/core/1.0/api-tokens/none',
    reached: { open: { status: 404, error: 'API token "none" not found' } },
  }),
  row('POST',   '/core/1.0/tickets',                      internal, true,  false, { body: '{}', reached: { closed: invalid, open: invalid } }),
  row('GET',    '/core/internal/sessions',                internal, true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/internal/revocations',             internal, true,  false, { body: '{"sessions":[]}', reached: { closed: ok, open: ok } }),
  row('POST',   '/core/internal/redemptions',             internal, true,  false, { body: '{}', reached: { closed: invalid, open: invalid } }),
  // Our additions: users and the upload of certificates. `test/management` tests them.
  row('GET',    '/core/1.0/users',                        internal, false, false, { reached: { open: usersOff } }),
  row('POST',   '/core/1.0/users',                        internal, false, false, { body: '{}', reached: { open: usersOff } }),
  row('PUT',    '/core/1.0/users/{name}',                 internal, false, false, { sent: '/core/1.0/users/none', body: '{}', reached: { open: usersOff } }),
  row('DELETE', '/core/1.0/users/{name}',                 internal, false, false, { sent: '/core/1.0/users/none', reached: { open: usersOff } }),
  row('PUT',    '/core/1.0/sessions/current/password',    internal, false, false, { body: '{}', reached: { open: invalid } }),
  row('GET',    '/core/1.0/server-certificates',          internal, false, false, { reached: { open: ok } }),
  row('PUT',    '/core/1.0/server-certificates',          internal, false, false, { body: '{}', reached: { open: invalid } }),
  // Our additions: updates from a signed file.
  row('GET',    '/core/1.0/update',                       local,    false, false, { reached: { open: ok } }),
  row('POST',   '/core/1.0/update/file',                  local,    false, false, { body: '{}', reached: { open: noInstaller } }),
  row('POST',   '/core/1.0/update/start',                 local,    false, false, { body: '{"id":""}', reached: { open: noInstaller } }),
  row('POST',   '/core/1.0/update/cancel',                local,    false, false, { body: '{"id":""}', reached: { open: noInstaller } }),
  row('GET',    '/core/internal/update',                  ['N'],    true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/update/file',             ['N'],    false, false, { reached: { open: { status: 404 } } }),

  // Our additions: the setup link and the virtual address. Only the management server has the setup's other routes.
  row('GET',    '/core/control/setup-link',               local,    true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/internal/setup-link',              internal, false, false, { reached: { open: ok } }),
  row('GET',    '/core/1.0/virtual-address',              internal, false, false, { reached: { open: ok } }),
  row('PUT',    '/core/1.0/virtual-address',              internal, false, false, { body: '{}', reached: { open: invalid } }),
  row('DELETE', '/core/1.0/virtual-address',              internal, false, false, { reached: { open: ok } }),
  row('POST',   '/core/internal/virtual-address/check',   internal, true,  false, { body: '{}', reached: { closed: invalid, open: invalid } }),
  row('POST',   '/core/internal/virtual-address/refresh', internal, false, false, { reached: { open: ok } }),
  // Our addition: the notice of a restore.
  row('POST',   '/core/internal/restore-notice',          internal, false, false, { body: '{}', reached: { open: invalid } }),
  // Our addition: the reset of an only member.
  row('POST',   '/core/control/reset',                    local,    false, false, { body: '{}', reached: { open: invalid } }),
  // Our additions: key proofs, the bus, and the commands of libraries.
  row('GET',    '/core/internal/key-proof',               ['N'],    true,  false, { reached: { closed: ok, open: ok } }),
  row('GET',    '/core/internal/bus',                     ['N'],    true,  false, { reached: { closed: notABus, open: notABus } }),
  row('GET',    '/core/control/survey',                   local,    true,  false, { reached: { fresh: ok, closed: closedDatabase, open: ok } }),
  row('GET',    '/core/control/commands',                 local,    true,  false, { reached: { closed: ok, open: ok } }),
  row('POST',   '/core/control/commands/{group}/{command}', local,  false, false, {
    sent: '/core/control/commands/audit/list',
    body: '{}',
    reached: { open: { status: 404, error: /^Command "audit list" / } },
  }),
  row('POST',   '/core/internal/commands/{group}/{command}', internal, false, false, {
    sent: '/core/internal/commands/audit/list',
    body: '{}',
    reached: { open: { status: 404, error: /^Command "audit list" / } },
  }),
];
