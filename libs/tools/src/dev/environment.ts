/** How the tools run the project's daemon. */

/** Settings of a single deployed member, which several members on one machine cannot share. */
const IGNORED_VARIABLES = [
  'MICROCLUSTER_ADDRESS',
  'MICROCLUSTER_FOUNDERS',
  'MICROCLUSTER_JOIN_ONLY',
  'MICROCLUSTER_LISTEN_ADDRESS',
  'MICROCLUSTER_METRICS',
  'MICROCLUSTER_NAME',
  'MICROCLUSTER_SECRET_FILE',
  'MICROCLUSTER_WITNESS',
  'NOTIFY_SOCKET',
];

export function inheritedEnvironment(): NodeJS.ProcessEnv {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !IGNORED_VARIABLES.includes(name)),
  );
  env['STATE_DIR_ALLOW_TMPFS'] = '1';
  env['MICROCLUSTER_BACKUP_AUTOMATIC'] ||= '0';
  // Only the embedded engine runs on macOS.
  return process.platform === 'darwin' ? { ...env, MICROCLUSTER_ENGINE: 'sqlite' } : env;
}
