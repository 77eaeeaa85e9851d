/** The order of the source folders, and the lint rule that enforces it. */
import { dirname, join, relative } from 'node:path';

/**
 * The layers of each source tree, from the lowest to the highest. A file imports only from its own layer and from
 * earlier ones. A folder includes its unlisted subfolders, `.` stands for the remaining files at the top of the tree, and the
 * entries of an array form one layer.
 *
 * @type {Readonly<Record<string, readonly (string | readonly string[])[]>>}
 */
export const LAYERS = {
  'libs/microcluster/src': [
    'async',
    'errors',
    'logging',
    'compat',
    'protocol',
    'state',
    'client',
    'settings',
    'http/access',
    'http/listeners',
    'http/authorization',
    'http/core-router',
    'http/routing',
    'http/servers',
    'lists',
    'database/sql',
    'database/copy',
    'database/tables',
    'database/member-rows',
    'database/engine',
    'database/migrations',
    'database/application',
    'cluster/clock',
    'cluster/peers',
    'cluster/upgrade',
    'cluster/hooks',
    'cluster/member',
    'cluster/bus',
    'cluster/records',
    'cluster/heartbeat',
    'cluster/certificates',
    'cluster/join',
    'cluster/removal',
    'cluster/leadership',
    'cluster/address-change',
    'cluster/repair',
    'cluster/start',
    'cluster/formation',
    'auth/audit',
    'auth/credentials',
    'auth/users',
    'auth/setup',
    'operations/doctor',
    'operations/events',
    'operations/metrics',
    'operations/health',
    'operations/overload',
    'operations/resources',
    'operations/compaction',
    'operations/verification',
    'operations/recovery',
    'operations/backup',
    'operations/import',
    'operations/update',
    'operations/virtual-address',
    'operations/status',
    'operations/support',
    'extension-api',
    'core-api',
    'tooling',
    'module',
    'test-support',
    '.',
    'entry',
  ],
  'libs/dqlite/src': [
    'errors',
    'compat/node/version.ts',
    '.',
    'wire',
    'sql',
    'sql/rewrites',
    'native',
    'compat',
    ['dialing', 'transport'],
    'client',
    'client/connection',
    ['client/leader', 'client/local'],
    'client/batching',
    [
      'client/client.ts',
      'client/client-lease.ts',
      'client/lease-confirmation.ts',
      'client/client-options.ts',
      'client/compact-database.ts',
      'client/index.ts',
    ],
    'app/roles',
    'process',
    'app',
    'engine',
    ['typeorm/compat/utilities.ts', 'typeorm/async-scopes.ts', 'typeorm/query-options.ts'],
    'typeorm/values',
    // The query runners, the builders and the transactions call each other.
    'typeorm',
    ['typeorm/values/ported', 'typeorm/compat/ported'],
    ['typeorm/choose-rules.ts', 'typeorm/data-source-options.ts', 'typeorm/data-source.ts'],
    ['index.ts', 'internal.ts'],
  ],
};

/**
 * @param {string} file relative to the repository
 * @returns {{tree: string, name: string, rank: number} | undefined} with the rank -1 if the folder is not listed, or
 *   `undefined` if the file is in none of the trees
 */
function layerOf(file) {
  const tree = Object.keys(LAYERS).find((folder) => file.startsWith(`${folder}/`));
  if (tree === undefined) return undefined;
  const path = relative(tree, file);
  const matches = LAYERS[tree].flat().filter((entry) => `${path}/`.startsWith(`${entry}/`));
  const name = matches.toSorted((a, b) => b.length - a.length)[0] ?? dirname(path);
  return { tree, name, rank: LAYERS[tree].findIndex((layer) => [layer].flat().includes(name)) };
}

/** Rejects a file in an unlisted folder, and an import from a later layer, even of a type. */
export const layers = {
  create(context) {
    const file = relative(join(import.meta.dirname, '../..'), context.filename);
    const own = layerOf(file);
    if (own === undefined) return {};
    if (own.rank === -1) {
      const message = `Add the folder ${own.name} to scripts/lint/layers.mjs, after the folders that it imports.`;
      return { Program: (node) => context.report({ node, message }) };
    }
    const check = (node) => {
      const specifier = node.source?.value;
      if (!specifier?.startsWith('.')) return;
      const imported = layerOf(join(dirname(file), specifier.replace(/\.js$/, '.ts')));
      if (imported?.tree !== own.tree || imported.rank <= own.rank) return;
      context.report({
        node,
        message: `"${own.name}" must not import "${imported.name}", which follows it in scripts/lint/layers.mjs. Move the shared code to an earlier layer.`,
      });
    };
    return {
      ImportDeclaration: check,
      ImportExpression: check,
      ExportAllDeclaration: check,
      ExportNamedDeclaration: check,
      TSImportType: check,
    };
  },
};
