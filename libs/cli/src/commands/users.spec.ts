/** `microctl users`. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { fakeDaemon } from '../daemon.fixture.js';
import { run } from '../program.js';
import { recordingTerminal } from '../terminal.fixture.js';

const PASSWORD = ' correct hörse battery ';
const ADD = 'users add alice --scopes admin';

/** The first request lists the commands of the libraries. `FILE` in the command stands for a file with this content. */
async function microctl(command: string, { file = '', groups = [], result = {}, ...options } = {}) {
  const { stateDir, requests } = await fakeDaemon({ metadata: groups }, { metadata: result });
  await writeFile(join(stateDir, 'password'), file);
  const argv = command
    .split(' ')
    .map((word) => (word === 'FILE' ? join(stateDir, 'password') : word));
  const terminal = recordingTerminal(options);
  const code = await run(argv, { STATE_DIR: stateDir }, terminal);
  return { code, request: requests[1], secrets: terminal.secrets, ...terminal.printed };
}

it.each([
  ['a prompt', ADD, { answers: [PASSWORD, PASSWORD] }],
  ['standard input', `${ADD} --password-file -`, { input: `${PASSWORD}\n` }],
  ["Notepad's file", `${ADD} --password-file FILE`, { file: `\uFEFF${PASSWORD}\r\n` }],
  [
    "PowerShell's file",
    `${ADD} --password-file FILE`,
    { file: Buffer.from(`\uFEFF${PASSWORD}\r\n`, 'utf16le') },
  ],
])('adds a user with the password from %s, and prints nothing', async (_, command, options) => {
  expect(await microctl(command, options)).toMatchObject({
    request: ['POST', '/core/1.0/users', { name: 'alice', scopes: ['admin'], password: PASSWORD }],
    secrets: 'answers' in options ? ['New password: ', 'Repeat the password: '] : [],
    out: '',
    err: '',
  });
});

it('prints a generated password, and changes only what it is asked to', async () => {
  const { request, out } = await microctl('users change a@b --generate-password');

  expect(out).toMatch(/^[\w-]{24}\n$/);
  expect(request).toEqual(['PUT', '/core/1.0/users/a%40b', { password: out.trim() }]);
  expect((await microctl('users change a --scopes viewer')).request?.[2]).toEqual({
    scopes: ['viewer'],
  });
});

it.each([
  [ADD, {}, 'Cannot prompt for the password without a terminal'],
  [ADD, { answers: [PASSWORD, 'other'] }, 'The passwords differ'],
  [`${ADD} secret`, {}, 'too many arguments'],
  [`${ADD} --password secret`, {}, "unknown option '--password'"],
  [`${ADD} --password-file secret`, {}, 'Cannot read the file of --password-file'],
  [`${ADD} --password-file FILE --generate-password`, {}, 'cannot be used with'],
  ['users change alice', {}, 'Nothing to change'],
])('rejects %s with %j', async (command, options, message) => {
  const { code, request, err } = await microctl(command, options);

  expect([code, request]).toEqual([1, undefined]);
  expect(err).toContain(message);
  expect(err).not.toContain('secret');
});

it("leaves the name to a library's command group", async () => {
  const groups = [
    { name: 'users', description: 'Own', commands: [{ usage: 'list', description: 'List' }] },
  ];

  const { request } = await microctl('users list', { groups });

  expect(request?.[1]).toBe('/core/control/commands/users/list');
});
