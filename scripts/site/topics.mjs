/**
 * The topics of the large entry points, in the order of their index. An export belongs to the first topic that matches
 * the file that declares it, relative to the package's sources.
 *
 * @type {Readonly<Record<string, Readonly<Record<string, RegExp>>>>}
 */
export const TOPICS = {
  '@microcluster/nest': {
    'Module and daemon': /^module\/(?!daemon-args)|microcluster-adapter/,
    Options: /daemon-(?:args|settings)/,
    'Decorators and guards for controllers': /^http\/access\/(?!actor)/,
    'Cluster state, hooks and events': /^cluster\/(?:hooks|clock)\/|cluster-events/,
    Migrations: /migration|schema-update/,
    'Users and scopes': /^auth\/|actor|scope|audit-log/,
    'Health and metrics': /^operations\/(?:health|metrics)\/|stale-state/,
    'Extension API for libraries':
      /^(?:extension-api|cluster\/bus|database)\/|management|features|core-route|overview/,
    Errors: /^errors\//,
  },
  '@microcluster/nest/client': {
    Clients: /^(?:remote-)?microcluster|^(?:client|errors)\//,
    'Status and diagnosis': /doctor|overview|support|cluster-events/,
    'Backups and imports': /backup|import|s3-options/,
    Recovery: /recovery/,
    'Credentials and certificates': /credentials|users|audit|certificates/,
    'Other requests and responses': /^protocol\//,
  },
  '@microcluster/dqlite': {
    'TypeORM data source': /^typeorm\//,
    Engines: /^engine\//,
    Client: /^(?:client|transport|wire)\/|^values|^time-limit/,
    Nodes: /^(?:app|native|process)\/|^node-host/,
    Errors: /^errors\//,
  },
};

/**
 * @type {(entryPoint: string, declarationFile: string) => string}
 * @throws {Error} if no topic matches
 */
export function topicOf(entryPoint, declarationFile) {
  const file = declarationFile.replace(/^.*\/dist\//, '');
  const found = Object.entries(TOPICS[entryPoint]).find(([, files]) => files.test(file));
  if (found) return found[0];
  throw new Error(`Add ${file} to a topic of ${entryPoint} in scripts/site/topics.mjs`);
}
