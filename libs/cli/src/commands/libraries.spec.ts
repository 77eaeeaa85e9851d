import { expect, it } from 'vitest';
import { fakeDaemon } from '../daemon.fixture.js';
import { run } from '../program.js';
import { recordingTerminal } from '../terminal.fixture.js';

const GROUPS = {
  metadata: [
    {
      name: 'history',
      description: 'Read the history log',
      commands: [
        {
          usage: 'list [actor]',
          description: 'List',
          options: { '--max-age <days>': 'age' },
          columns: ['entryId', 'text'],
        },
        { usage: 'clear', description: 'Clear', confirm: 'Clear the log?' },
      ],
    },
    { name: 'cluster', description: 'Must not replace the built-in command', commands: [] },
  ],
};

async function microctl(argv, replies, terminalOptions = {}) {
  const { stateDir, requests } = await fakeDaemon(...replies);
  const terminal = recordingTerminal(terminalOptions);
  const code = await run(argv, { STATE_DIR: stateDir }, terminal);
  return { code, requests, ...terminal.printed };
}

it("runs a library's command in the daemon, and prints its rows", async () => {
  const rows = {
    metadata: {
      rows: [
        { entryId: 2, text: '\u001B[31m', hidden: 1 },
        { entryId: 1, text: null },
      ],
    },
  };
  const table = await microctl(['history', 'list', 'ann', '--max-age', '3'], [GROUPS, rows]);
  expect(table.requests[1]).toEqual([
    'POST',
    '/core/control/commands/history/list',
    { args: ['ann'], options: { maxAge: '3' } },
  ]);
  expect(table.out).toMatch(/ENTRY ID.*TEXT[^]*2[^]*1/);
  expect(table.out).not.toContain('\u001B');
  const json = await microctl(['history', 'list', '--format', 'json'], [GROUPS, rows]);
  expect(JSON.parse(json.out)).toEqual(rows.metadata.rows);
});

it.each(['status', 'database'])(
  'runs a group that is named like the built-in "%s"',
  async (name) => {
    const groups = { metadata: [{ ...GROUPS.metadata[0], name }] };
    const replies = [groups, { metadata: { message: 'Cleared' } }];
    expect((await microctl([name, 'clear', '--yes'], replies)).out).toBe('Cleared\n');
    expect((await microctl([name, 'clear'], [GROUPS])).err).toContain(`microctl ${name} `);
  },
);

it('asks for confirmation on a terminal', async () => {
  const replies = [GROUPS, { metadata: { message: 'Cleared' } }];
  expect(await microctl(['history', 'clear'], replies, { answers: ['no'] })).toMatchObject({
    code: 1,
    requests: { length: 1 },
  });
  expect(await microctl(['history', 'clear', '--yes'], replies, { answers: [] })).toMatchObject({
    code: 0,
    out: 'Cleared\n',
  });
});

it('needs --yes for a confirmation without a terminal', async () => {
  expect(await microctl(['history', 'clear'], [GROUPS])).toMatchObject({
    code: 1,
    requests: { length: 1 },
    err: expect.stringContaining('Pass --yes to run "history clear"'),
  });
});

it('lists the groups in the help, and does not fetch them for a built-in command', async () => {
  const { out } = await microctl(['--help'], [GROUPS]);
  expect(out).toMatch(/^Libraries:\n {2}history +Read the history log/m);
  expect(out).not.toContain('Must not replace');
  expect((await microctl(['cluster', '--help'], [])).requests).toEqual([]);
  expect((await microctl(['--version'], [])).requests).toEqual([]);
});

it('explains an unknown command if the daemon cannot be asked', async () => {
  const terminal = recordingTerminal();
  expect(await run(['--state-dir', '/nonexistent', 'history', 'list'], {}, terminal)).toBe(1);
  expect(terminal.printed.err).toMatch(
    /unknown command 'history'[^]*The daemon may provide more commands/,
  );
  const older = await microctl(['history'], [{ status: 404, error: 'not found' }]);
  expect(older.err).not.toContain('The daemon may provide');
});
