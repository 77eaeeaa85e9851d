/** Checks that the manual lists every endpoint with its listeners and access rules. */
import { readFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import {
  CORE_LISTENER,
  MANAGEMENT_LISTENER,
  PRE_INIT_LISTENER,
  UNIX_LISTENER,
} from '../http/access/listener-names.js';
import type { CoreRouteDefinition } from '../http/core-router/core-route.js';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { TestApplication } from '../module/application.fixture.js';

const PAGES = ['reference/core-api.md', 'internals/protocol.md'].map(
  (page) => new URL(`../../../../docs/${page}`, import.meta.url),
);
const ROW = /^\| `([A-Z]+ \/core\S*)` *\| `([^`]+)` *\|(?: `([^`]+)`)? *\|/gm;

/** The exceptions to the default access rule, as the page lists them. */
function exceptionsOf({ rule }: CoreRouteDefinition): string {
  return [
    rule.allowedBeforeInit && 'closed',
    rule.allowedWhileWaiting === true && 'waiting',
    rule.allowedDuringShutdown && 'stopping',
    rule.allowUntrusted && 'untrusted',
  ]
    .filter((word) => word !== false)
    .join(' ');
}

it('the manual lists every endpoint with its listeners and access rules', async () => {
  const pages = await Promise.all(PAGES.map((page) => readFile(page, 'utf8')));
  const rows = [...pages.join('').matchAll(ROW)].map(
    ([, request = '', listeners = '', also = '']) => `${request}: ${listeners}; ${also}`,
  );

  await using started = await TestApplication.start();
  const adapter: unknown = started.app.getHttpAdapter();
  if (!(adapter instanceof MicroclusterAdapter))
    throw new TypeError('the application has a different adapter');
  const served = [UNIX_LISTENER, CORE_LISTENER, PRE_INIT_LISTENER, MANAGEMENT_LISTENER].flatMap(
    (listener) => adapter.servedOn(listener).core,
  );
  const endpoints = [...new Set(served)].map(
    (route) =>
      `${route.method} ${route.path}: ${route.rule.listeners.join(' ')}; ${exceptionsOf(route)}`,
  );

  expect(rows.toSorted()).toEqual(endpoints.toSorted());
});
