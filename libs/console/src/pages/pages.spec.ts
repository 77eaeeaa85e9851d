import { ClusterState, MicroclusterModule } from '@microcluster/nest';
import { MicroclusterClient } from '@microcluster/nest/client';
import { inject, Test } from '@microcluster/testing';
import { ConflictException, Logger, UnauthorizedException } from '@nestjs/common';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { ConsoleAction, ConsolePage } from './decorators.js';
import { PAGE_TIMEOUTS } from './page-routes.js';
import { PagesModule } from './pages.module.js';

const VOLUMES = [
  { name: 'a/b', sizeBytes: 2_048n, state: 'idle', secret: 'hunter2', path: '/srv/a' },
  { name: 'busy', sizeBytes: 1, state: 'attached', secret: 'hunter2', path: '/srv/b' },
];
const timeouts = {};
let list;
let act;

@ConsolePage('Plain')
class PlainPage {
  list(query) {
    return list(query);
  }
}

@ConsolePage('Volumes', {
  scope: 'volumes:read',
  key: 'name',
  columns: {
    name: 'Volume',
    sizeBytes: { type: 'bytes' },
    state: { tones: { idle: 'good' } },
    path: { detailsOnly: true },
  },
})
class VolumesPage {
  list(query) {
    return list(query);
  }

  details({ name }) {
    return { lastCheckedAt: new Date(0), owner: `owner of ${name}` };
  }

  @ConsoleAction('Resize', {
    scope: 'volumes:write',
    when: ({ state }) => state === 'idle',
    fields: {
      size: { type: 'number' },
      unit: { choices: ['MiB', 'GiB'], default: 'GiB' },
      force: { type: 'checkbox' },
      passphrase: { type: 'password', required: false },
    },
  })
  resize(call) {
    return act(call);
  }

  @ConsoleAction('Scan', { on: 'page' })
  scan(call) {
    return act(call);
  }
}

let app;

beforeAll(async () => {
  const scopes = {
    'volumes:read': { description: 'Read', preset: 'viewer' },
    'volumes:write': { description: 'Write', preset: 'operator' },
  };
  const imports = [
    MicroclusterModule.forRoot({ stateDir: 'unused', version: '1.0.0' }),
    MicroclusterModule.forManagement({ address: 'http://127.0.0.1:8444', scopes }),
    PagesModule,
  ];
  const module = await Test.createTestingModule(
    { imports, providers: [PlainPage, VolumesPage] },
    { bootstrap: true },
  )
    .overrideProvider(PAGE_TIMEOUTS)
    .useValue(timeouts)
    .compile();
  app = await module.createNestApplication().init();
});
afterAll(() => app.close());
beforeEach(() => {
  Object.assign(timeouts, { readMs: 60_000, actionMs: 60_000 });
  list = () => VOLUMES;
  act = vi.fn<() => string>(() => 'Done');
});

async function send(path, { scopes = 'admin', body = undefined } = {}) {
  const response = await inject(app, {
    url: `/core/${path}`,
    actor: { name: scopes, scopes: [scopes] },
    ...(body && { method: 'POST', payload: body }),
  });
  const { metadata, error } = response.json();
  return response.statusCode === 200 ? metadata : `${response.statusCode} ${error}`;
}
const get = (path, scopes?) => send(`features/console/pages${path}`, { scopes });
const run = (action, body, scopes?) =>
  send(`features/console/pages/volumes/actions/${action}`, { scopes, body });
const newestAuditEntry = async () => (await send('1.0/audit?limit=1')).entries[0];

describe('a table', () => {
  it('derives its columns from plain objects, and bounds every value', async () => {
    const circular = {};
    circular.self = circular;
    list = () => [
      { created_at: new Date(0), ipAddress: '😀'.repeat(999), tags: ['a', 1], n: 2n ** 64n },
      { created_at: new Date(NaN), tags: { big: 1n }, n: NaN, more: circular },
      { tags: Buffer.alloc(3), more: false },
    ];

    const { columns, rows, total } = await get('/plain');

    expect(columns.map(({ label, type }) => `${label}: ${type}`)).toEqual([
      'Created at: time',
      'IP address: text',
      'Tags: text',
      'N: text',
      'More: text',
    ]);
    expect(rows.map(({ cells }) => cells)).toEqual([
      ['1970-01-01T00:00:00.000Z', `${'😀'.repeat(149)}…`, 'a, 1', '18446744073709551616', null],
      [null, null, '{"big":"1"}', 'NaN', '(object)'],
      [null, null, '(3 bytes of binary data)', null, false],
    ]);
    expect(total).toBe(3);
  });

  it('sends and searches only the declared columns', async () => {
    const table = await get('/volumes');
    const details = await get('/volumes/details?key=a%2Fb');

    expect(table.rows).toEqual([
      { key: 'a/b', cells: ['a/b', 2_048, 'idle'], actions: ['resize'] },
      { key: 'busy', cells: ['busy', 1, 'attached'], actions: [] },
    ]);
    expect(details.cells.slice(3)).toEqual(['/srv/a', '1970-01-01T00:00:00.000Z', 'owner of a/b']);
    expect(JSON.stringify([table, details])).not.toContain('hunter2');
    expect(await get('/volumes?search=hunter')).toMatchObject({ total: 0 });
    expect(await get('/volumes?search=+ATTACH')).toMatchObject({ rows: [{ key: 'busy' }] });
  });

  it('pages an array, and leaves the paging to a provider that returns a total', async () => {
    list = () => Array.from({ length: 120 }, (_, id) => ({ id }));
    const own = await get('/plain?offset=100');
    list = ({ search, offset, limit }) => ({ rows: [{ search, offset, limit }], total: 999 });

    expect([own.total, own.rows.length, own.rows[0].key]).toEqual([120, 20, '100']);
    expect(await get('/plain?offset=100&search=x')).toMatchObject({
      rows: [{ cells: ['x', 100, 50] }],
      total: 999,
    });
    expect(await get('/plain?offset=-1')).toMatch(/^400 Invalid offset/);
  });

  it.each([
    [undefined, 'must return an array of objects'],
    [['text'], 'must return an array of objects'],
    [{ rows: [] }, 'must return an array of objects'],
    [Array.from({ length: 10_001 }), 'more than 10000 rows'],
    [[{ id: 1 }], 'each row needs the property "name"'],
  ])('explains a wrong result of list() (%#)', async (result, message) => {
    list = () => result;

    expect(await get('/volumes')).toMatch(new RegExp(`^500 VolumesPage: .*${message}`));
  });

  it('stops waiting for list() at the time limit, and aborts its signal', async () => {
    timeouts.readMs = 1;
    let signal;
    list = (query) => new Promise(() => (signal = query.signal));

    expect(await get('/plain')).toMatch(/^503 The application did not return the data/);
    expect(signal.aborted).toBe(true);
  });
});

describe('an action', () => {
  it('gets the current row and typed input, and is audited without the input', async () => {
    const input = { size: 5, passphrase: 'hunter2' };

    expect(await run('resize', { key: 'a/b', input }, 'operator')).toEqual({ message: 'Done' });

    expect(act.mock.calls).toMatchObject([
      [{ row: VOLUMES[0], input: { ...input, unit: 'GiB', force: false } }],
    ]);
    expect(await newestAuditEntry()).toMatchObject({
      actor: 'operator',
      action: 'page.volumes.resize',
      target: 'a/b',
      outcome: 'succeeded',
      detail: null,
    });
  });

  it.each([
    [{ key: 'busy', input: { size: 1 } }, /^409 "Resize" does not apply to "busy"/],
    [{ key: 'gone', input: { size: 1 } }, /^404 "gone" no longer exists/],
    [{ input: { size: 1 } }, /^400 A row action needs a key/],
    [{ key: 'a/b', input: { size: '' } }, /^400 Size is required/],
    [{ key: 'a/b', input: { size: '1 GiB' } }, /^400 Size must be a number/],
    [{ key: 'a/b', input: { size: '0.12345678901234567891' } }, /^400 Size has more digits/],
    [{ key: 'a/b', input: { size: '1e999' } }, /^400 Size has more digits/],
    [{ key: 'a/b', input: { size: 1, unit: 'TiB' } }, /^400 Unit must be one of: MiB, GiB/],
    [{ key: 'a/b', input: { size: 1, other: 1 } }, /^400 The action has no field "other"/],
  ])('does not run for %j', async (body, error) => {
    expect(await run('resize', body)).toMatch(error);
    expect(act).not.toHaveBeenCalled();
  });

  it('does not run on an ambiguous key, and reaches no undeclared method', async () => {
    list = () => [VOLUMES[0], VOLUMES[0]];

    expect(await run('resize', { key: 'a/b', input: { size: 1 } })).toMatch(/several rows/);
    expect(await run('list', {})).toMatch(/^404/);
    expect(act).not.toHaveBeenCalled();
  });

  it('shows the message of an HttpException, and only logs any other error', async () => {
    using logged = vi.spyOn(Logger.prototype, 'error').mockReturnValue();
    const failWith = (thrown) => {
      act = () => Promise.reject(thrown);
      return run('scan', {});
    };

    expect(await failWith(new ConflictException('A scan is running'))).toBe(
      '409 A scan is running',
    );
    expect(await failWith(new UnauthorizedException('Wrong PIN'))).toBe('403 Wrong PIN');
    expect(await failWith(new Error('/etc/secret'))).toMatch(/^500 The application reported an/);
    expect(logged.mock.calls).toMatchObject([
      [expect.stringContaining('/etc/secret'), expect.any(String)],
    ]);
    expect(await newestAuditEntry()).toMatchObject({ outcome: 'failed' });
  });

  it('has an unknown outcome while it runs, and is aborted only after its caller has left', async () => {
    timeouts.actionMs = 1;
    let running;
    act = async () => {
      await expect.poll(newestAuditEntry).toMatchObject({ outcome: 'unknown' });
      running = await newestAuditEntry();
    };
    await run('scan', {});
    expect(await newestAuditEntry()).toEqual({ ...running, outcome: 'succeeded' });

    const caller = new AbortController();
    const aborted = vi.fn<() => void>();
    act = ({ signal }) => {
      signal.addEventListener('abort', aborted);
      caller.abort();
      return new Promise(() => {});
    };
    const client = new MicroclusterClient({
      socketPath: app.get(ClusterState).paths.controlSocket,
    });
    const path = '/core/features/console/pages/volumes/actions/scan';
    await expect(client.request('POST', path, { signal: caller.signal })).rejects.toThrow(
      'aborted',
    );
    await expect.poll(() => aborted.mock.calls).toHaveLength(1);
    await expect.poll(newestAuditEntry).toMatchObject({
      outcome: 'unknown',
      detail: 'OUTCOME_UNKNOWN',
    });
  });
});

it('checks the scope of the page and of the action', async () => {
  const resize = { key: 'a/b', input: { size: 1 } };

  expect(await get('', 'viewer')).toEqual([{ id: 'volumes', title: 'Volumes', description: null }]);
  expect(await get('', 'backup')).toEqual([]);
  expect(await get('/plain', 'operator')).toMatch(/^403 .*pages/);
  expect(await get('/plain/details?key=1', 'operator')).toMatch(/^403/);
  expect(await run('scan', {}, 'operator')).toMatch(/^403 .*pages/);
  expect(await run('resize', resize, 'volumes:write')).toMatch(/^403 .*volumes:read/);
  expect(await run('resize', resize, 'viewer')).toMatch(/^403 .*volumes:write/);
  expect(act).not.toHaveBeenCalled();
  expect(await newestAuditEntry()).toMatchObject({ actor: 'viewer', outcome: 'denied' });
});
