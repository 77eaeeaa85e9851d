/** `docs/reference/scopes.md`: the scopes and the routes of the management server, from the build. */
import { join } from 'node:path';
import { cell, codeCell, table } from './source.mjs';

const DIST = 'libs/microcluster/dist';

export async function scopesPage(root) {
  const load = (path) => import(join(root, DIST, path));
  const { ScopeCatalog } = await load('protocol/scopes.js');
  const { CORE_ENDPOINTS } = await load('core-api/core-endpoints.js');
  const { metricsRoute } = await load('core-api/metrics.endpoints.js');
  const { coreRoutesOf } = await load('http/core-routes/core-route.js');
  const { managementRoute } = await load('core-api/extension.endpoints.js');
  const { extensionsOf } = await load('operations/features/decorators.js');
  const { ConsoleModule } = await import(join(root, 'libs/console/dist/index.js'));
  const scopes = new ScopeCatalog().all;
  const order = ['public', 'authenticated', ...scopes.map(({ name }) => name)];
  const routes = [
    ...CORE_ENDPOINTS.flatMap(({ prototype }) => coreRoutesOf(Object.create(prototype))),
    metricsRoute(undefined, { coreApi: false }),
    ...classesOf(ConsoleModule.forRoot())
      .flatMap(({ prototype }) => extensionsOf(prototype))
      .filter(({ kind }) => kind === 'management-route')
      .map((route) => ({ ...managementRoute(route), doc: { summary: 'Only with the console' } })),
  ]
    .filter(({ scope }) => scope !== undefined)
    .toSorted(
      (a, b) =>
        order.indexOf(a.scope) - order.indexOf(b.scope) || a.path.localeCompare(b.path, 'en'),
    );
  return `# Scopes and routes

<!-- Made by npm run docs from the scopes and route declarations of ${DIST}. -->

This page lists what each credential may do on [the management server](../how-to/grant-access.md). The control socket has all scopes.

## Scopes

\`operator\` includes the scopes of \`viewer\`. \`admin\` includes all scopes. Applications and libraries can [declare their own](../how-to/write-a-library.md#serve-people-and-scripts).

${table(
  ['Scope', 'Weakest preset', 'Allows'],
  scopes.map(({ name, preset, description }) => [
    codeCell(name),
    codeCell(preset),
    cell(description),
  ]),
)}

## Routes

A \`public\` route needs no credential, and an \`authenticated\` route accepts any valid one. A command, a repair, an application's page and a download ticket also require the scope of their action. Every other route of [the Core API](protocol.md#endpoints) responds with 404. Other libraries can add routes under \`/core/features/\`.

${table(
  ['Request', 'Scope', 'Action in the audit log', 'Purpose'],
  routes.map(({ method, path, scope, audit, doc }) => [
    codeCell(`${method} ${path}`),
    codeCell(scope),
    audit ? codeCell(audit) : '',
    cell(doc?.summary ?? ''),
  ]),
)}
`;
}

/** The provider classes of a module and of its imports. */
function classesOf(module) {
  const listed = (key) => module[key] ?? Reflect.getMetadata(key, module) ?? [];
  return [
    ...listed('providers').filter((provider) => typeof provider === 'function'),
    ...listed('imports').flatMap(classesOf),
  ];
}
