/** The providers of the audit log. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { Provider } from '@nestjs/common';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { AuditLog } from '../../http/authorization/audit-log.js';
import { AuditTrail } from '../../auth/audit/audit-trail.js';
import { LocalEntries } from '../../auth/audit/local-entries.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { provide } from './provide.js';
import { ACCEPTS_CREDENTIALS } from './tokens.js';

/** After this time, a read responds with this member's own entries. */
const READ_TIMEOUT_MS = 3_000;

const DISABLED: AuditLog = {
  begin: () => () => undefined,
  record: () => undefined,
  flush: () => Promise.resolve(),
};

export const AUDIT_PROVIDERS: Provider[] = [
  provide(
    AuditTrail,
    {
      args: DAEMON_ARGS,
      isEnabled: ACCEPTS_CREDENTIALS,
      state: StateDirectory,
      identity: MemberIdentity,
      lifecycle: DaemonState,
      coreTables: CoreTables,
    },
    async ({ args: { logger }, isEnabled, state, identity, lifecycle, coreTables }) => {
      const local = new LocalEntries(state.path, logger);
      if (isEnabled) await local.load();
      const trail = new AuditTrail({
        local,
        logger,
        member: () => identity.name,
        isOpen: () => lifecycle.databaseStatus().open,
        store: (entries) =>
          coreTables.write(({ audit }) => audit.add(entries), { idempotent: true }),
        list: (query) =>
          coreTables.read(({ audit }) => audit.list(query), {
            signal: timeLimit(READ_TIMEOUT_MS),
            consistency: 'leader',
          }),
      });
      lifecycle.onTransition(() => trail.deliver());
      return trail;
    },
  ),
  provide(
    AuditLog,
    { isEnabled: ACCEPTS_CREDENTIALS, trail: AuditTrail },
    // Provide a wrapper instead of the trail itself, or Nest would call its shutdown hook twice.
    ({ isEnabled, trail }) =>
      isEnabled
        ? {
            begin: (entry) => trail.begin(entry),
            record: (entry) => trail.record(entry),
            flush: () => trail.flush(),
          }
        : DISABLED,
  ),
];
