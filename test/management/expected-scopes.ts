/** The reviewed scope of every route on the management server. A new route fails the tests until it is listed here. */
export const EXPECTED_SCOPES: Readonly<Record<string, readonly string[]>> = {
  'public': ['GET /core/1.0/livez', 'GET /core/1.0/readyz', 'GET /core/1.0/rolloutz', 'POST /core/1.0/sessions', 'GET /core/features/volumes/defect'],
  'authenticated': ['GET /core/1.0', 'GET /core/1.0/ready', 'GET /core/1.0/sessions/current', 'DELETE /core/1.0/sessions/current', 'POST /core/1.0/sessions/current/hand-overs', 'POST /core/1.0/tickets', 'GET /core/control/commands', 'POST /core/control/commands/{group}/{command}'],
  'status': ['GET /core/1.0/cluster', 'GET /core/1.0/cluster/{name}/removal-plan', 'GET /core/1.0/daemon/config', 'GET /core/1.0/daemon/servers', 'GET /core/1.0/doctor', 'POST /core/1.0/doctor/repairs/{id}', 'GET /core/1.0/events', 'GET /core/1.0/events/recent', 'GET /core/1.0/metrics', 'GET /core/1.0/overview'],
  'leader': ['POST /core/1.0/leader'],
  'sql': ['GET /core/control/imports', 'POST /core/control/imports/database', 'POST /core/control/imports/sql', 'GET /core/control/sql', 'POST /core/control/sql', 'GET /core/internal/sql', 'POST /core/internal/sql'],
  'backup': ['GET /core/control/backup', 'GET /core/control/backup-downloads/{id}', 'GET /core/control/backups'],
  'restore': ['POST /core/control/restore'],
  'members': ['DELETE /core/1.0/cluster/{name}', 'DELETE /core/1.0/tokens/{name}', 'DELETE /core/control/formation', 'PUT /core/control/formation/admissions/{name}', 'POST /core/control/tokens', 'GET /core/control/tokens', 'DELETE /core/control/tokens/{name}'],
  'certificates': ['PUT /core/1.0/cluster/certificates/{name}', 'POST /core/control/certificate'],
  'credentials': ['POST /core/1.0/api-tokens', 'GET /core/1.0/api-tokens', 'DELETE /core/1.0/api-tokens/{name}', 'GET /core/1.0/sessions', 'DELETE /core/1.0/sessions/{id}', 'POST /core/control/login-links'],
  'audit': ['GET /core/1.0/audit'],
  'daemon': ['PUT /core/1.0/daemon/config', 'PATCH /core/1.0/daemon/config', 'PUT /core/1.0/daemon/servers', 'POST /core/control/shutdown', 'GET /core/internal/report', 'GET /core/internal/support'],
  'volumes:write': ['POST /core/features/volumes/{name}'],
  'data:read': ['GET /core/features/console/tables', 'GET /core/features/console/tables/schema', 'GET /core/features/console/tables/rows', 'GET /core/features/console/tables/row'],
};
