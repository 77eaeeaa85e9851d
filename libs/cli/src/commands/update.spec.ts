/** `microctl update`, in the situations that real daemons cannot be made to produce on demand. */
import { truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { fakeDaemon, type Reply } from '../daemon.fixture.js';
import { run } from '../program.js';
import { recordingTerminal } from '../terminal.fixture.js';

const EMPTY = { unsupported: null, members: [], plan: null, rollout: null };
const PLAN = { id: 'a', version: '2.0', notes: '', state: 'ready', problems: [], effects: null };
const ROLLOUT = {
  id: 'a',
  version: '2.0',
  state: 'completed',
  started_by: 'root',
  started_at: '',
  ended_at: '',
  backup: null,
  paused: null,
  canceled_by: null,
  failure: null,
  can_cancel: false,
};
const idle = { metadata: EMPTY };
const planned = { metadata: { ...EMPTY, plan: PLAN } };
const completed = { metadata: { ...EMPTY, rollout: ROLLOUT } };
const lost = { status: 502, error: 'Bad gateway' };

/** The first request lists the commands of the libraries. Paths are relative to a folder with two files. */
async function update(command: string, replies: Reply[] = [], { groups = [], ...options } = {}) {
  const { stateDir, requests } = await fakeDaemon({ metadata: groups }, ...replies);
  for (const name of ['app', 'huge']) await writeFile(join(stateDir, name), '{}');
  await truncate(join(stateDir, 'huge'), 2 * 1024 ** 3 + 1);
  const argv = command.split(' ').map((word) => word.replace(/^\./, stateDir));
  const terminal = recordingTerminal(options);
  const code = await run(['update', ...argv], { STATE_DIR: stateDir }, terminal);
  return { code, paths: requests.slice(1).map(([, path]) => path), ...terminal.printed };
}

it.each([
  ['./missing --yes', /missing/],
  ['. --yes', /not a regular file/],
  ['./huge --yes', /larger than 2 GiB/],
  ['./app', /Pass --yes/],
])('rejects "%s" before the upload', async (command, message) => {
  expect(await update(command)).toMatchObject({
    code: 1,
    paths: [],
    err: expect.stringMatching(message),
  });
});

it.each([
  [{ status: 404, error: 'not found' }, 'Upgrade it first'],
  [{ metadata: { ...EMPTY, unsupported: 'It has no installer' } }, 'It has no installer'],
])('uploads nothing to a daemon without updates', async (reply, message) => {
  const { code, paths, err } = await update('./app --yes', [reply]);
  expect({ code, paths }).toEqual({ code: 1, paths: ['/core/1.0/update'] });
  expect(err).toContain(message);
});

it('discards the plan if the operator declines', async () => {
  const { code, paths } = await update('./app', [idle, planned, idle], { answers: ['no'] });
  expect([code, paths.at(-1)]).toEqual([1, '/core/1.0/update/cancel']);
});

it('follows an update whose start has lost its response', async () => {
  const { code, out } = await update('./app --yes', [idle, planned, lost, completed]);
  expect([code, out]).toEqual([0, 'Plan for 2.0: ready\nThe cluster runs 2.0.\n']);
});

it('fails if the start was lost before it took effect', async () => {
  const { code, err } = await update('./app --yes', [idle, planned, lost, planned]);
  expect(code).toBe(1);
  expect(err).toMatch(/Bad gateway.*microctl update status/);
});

it("does not take another update's success for its own", async () => {
  const other = { metadata: { ...EMPTY, rollout: { ...ROLLOUT, id: 'b' } } };
  expect(await update('./app --yes', [idle, planned, other])).toMatchObject({ code: 1 });
});

it("leaves the name to a library's command group", async () => {
  const commands = [{ usage: 'check', description: 'Check' }];
  const groups = [{ name: 'update', description: 'Own', commands }];
  const { paths } = await update('check', [{ metadata: {} }], { groups });
  expect(paths).toEqual(['/core/control/commands/update/check']);
});

it("leaves the name to an application's command", async () => {
  const commands = [{ usage: 'update <zone>', description: 'Own', run: async () => 7 }];
  const environment = { STATE_DIR: '/var/lib/none' };
  const terminal = recordingTerminal();
  expect(await run(['update', 'status'], environment, terminal, undefined, { commands })).toBe(7);
});
