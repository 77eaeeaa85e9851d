/** The end of `docs/reference/management-server.md`: the scopes and the routes, from the build. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cell, codeCell, table } from './source.mjs';

const DIST = 'libs/microcluster/dist';
const PAGE = 'docs/reference/management-server.md';
/** The text above this line is written by hand. */
const MARKER =
  '<!-- npm run docs generates the rest of this page with scripts/reference/scopes.mjs. -->';

export async function managementServerPage(root) {
  const [handwritten, generated] = (await readFile(join(root, PAGE), 'utf8')).split(MARKER);
  if (generated === undefined) throw new Error(`${PAGE} must contain the line ${MARKER}`);
  const load = (path) => import(join(root, DIST, path));
  const { ScopeCatalog } = await load('protocol/scopes.js');
  const { CORE_ENDPOINTS } = await load('core-api/core-endpoints.js');
  const { metricsRoute } = await load('core-api/operations/metrics.endpoints.js');
  const { coreRoutesOf } = await load('http/core-router/core-route.js');
  const { managementRoute } = await load('core-api/operations/extension.endpoints.js');
  const { extensionsOf } = await load('extension-api/decorators.js');
  const { ConsoleModule } = await import(join(root, 'libs/console/dist/index.js'));
  const scopes = new ScopeCatalog().all;
  const order = ['public', 'authenticated', ...scopes.map(({ name }) => name)];
  const routes = [
    ...CORE_ENDPOINTS.flatMap(({ prototype }) => coreRoutesOf(Object.create(prototype))),
    metricsRoute(undefined, { coreApi: false }),
    ...classesOf(ConsoleModule.forRoot())
      .flatMap(({ prototype }) => extensionsOf(prototype))
      .filter(({ kind }) => kind === 'management-route')
      .map((route) => managementRoute(route)),
  ]
    .filter(({ scope }) => scope !== undefined)
    .toSorted(
      (a, b) =>
        order.indexOf(a.scope) - order.indexOf(b.scope) || a.path.localeCompare(b.path, 'en'),
    );
  return `${handwritten}${MARKER}

## Scopes

\`operator\` includes the scopes of \`viewer\`. \`admin\` includes all scopes, and the control socket has them all. Applications and libraries can [declare their own](../develop/protect-a-route.md#require-a-scope).

${table(
  ['Scope', 'Weakest preset', 'Allows'],
  scopes.map(({ name, preset, description }) => [
    codeCell(name),
    codeCell(preset),
    cell(description),
  ]),
)}

## Routes

A \`public\` route needs no credential, and an \`authenticated\` route accepts any valid one. A command, a repair, an application's page and a download ticket also require the scope of their action. Every other route of [the Core API](core-api.md) responds with 404. Libraries such as the console add the routes under \`/core/features/\`. The [OpenAPI document](../develop/openapi.md) describes the purpose of each Core API route.

${table(
  ['Request', 'Scope', 'Action in the audit log'],
  routes.map(({ method, path, scope, audit }) => [
    codeCell(`${method} ${path}`),
    codeCell(scope),
    audit ? codeCell(audit) : '',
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
