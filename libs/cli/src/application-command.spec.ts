import { describe, expect, it } from 'vitest';
import type { ApplicationCommand, CommandLineOptions } from './application-command.js';
import { fakeDaemon, type Reply } from './daemon.fixture.js';
import { run } from './program.js';
import { recordingTerminal } from './terminal.fixture.js';

/** Sends a greeting request, and prints its arguments, its options and the response. */
const greet: ApplicationCommand = {
  usage: 'greet <name> [address]',
  description: 'Greet somebody',
  help: 'Politely.',
  options: { '--dry-run': 'only say whom', '-l, --language <code>': 'of the greeting' },
  async run({ args, options, request, terminal }) {
    const answer = await request('POST', '/1.0/greetings', { body: { name: args[0] } });
    terminal.out(`${JSON.stringify({ args, options, answer })}\n`);
    return options['dryRun'] === true ? 3 : undefined;
  },
};

const notes: CommandLineOptions = { name: 'notesctl', version: '7.8.9', commands: [greet] };

async function notesctl(argv: readonly string[], ...replies: readonly Reply[]) {
  const { stateDir, requests } = await fakeDaemon(...replies);
  const terminal = recordingTerminal();
  const code = await run(argv, { STATE_DIR: stateDir }, terminal, undefined, notes);
  return { code, ...terminal.printed, requests };
}

describe('an application that provides the CLI', () => {
  it('uses its name and version', async () => {
    expect((await notesctl(['--version'])).out).toBe('7.8.9\n');
    const { out } = await notesctl(['init', '--help']);
    expect(out).toMatch(/^Usage: notesctl init /);
    expect(out).not.toContain('microctl');
    expect((await notesctl(['completion', 'bash'])).out).toContain(
      'complete -o default -F _notesctl',
    );
    expect((await notesctl(['frobnicate'])).err).toContain('See "notesctl --help"');
  });

  it('lists its commands under their own heading, and suggests them', async () => {
    expect((await notesctl(['--help'])).out).toContain('Application:\n  greet ');
    expect((await notesctl(['gret'])).err).toContain('Did you mean greet?');
  });

  it.each([
    [{}, 'notesctl'],
    [{ npm_lifecycle_event: 'npx', npm_lifecycle_script: "'notesctl'" }, 'npx notesctl'],
    [{ npm_lifecycle_event: 'npx', npm_lifecycle_script: 'vitest run' }, 'notesctl'],
  ])('suggests commands with the program name as typed, given %j', async (environment, typed) => {
    // Each removal first requests the name of the local member.
    const noName = { status: 503, error: 'Database is offline' };
    const answers = [
      { metadata: { skipped: [{ step: 'hook', reason: 'see microctl doctor --help' }] } },
      { status: 503, error: 'No leader: see "microctl cluster edit --help"' },
    ];
    const { stateDir } = await fakeDaemon(...answers.flatMap((answer) => [noName, answer]));
    const terminal = recordingTerminal();
    const remove = ['--state-dir', stateDir, 'cluster', 'remove', 'c3'];
    for (const _ of answers) await run(remove, environment, terminal, undefined, notes);

    const { err } = terminal.printed;
    expect(err).toContain(`see ${typed} doctor --help`);
    expect(err).toContain(`run: ${typed} --state-dir ${stateDir} certificates renew --cluster`);
    expect(err).toContain(`see "${typed} cluster edit --help"`);
    expect(err).not.toMatch(/microctl [a-z-]/);
  });

  it('adds a command that receives its arguments and options', async () => {
    const argv = ['greet', 'Ada', '--dry-run', '-l', 'en', '-t', '5s'];
    const { code, out, requests } = await notesctl(argv, { metadata: 'hello' });
    expect(code).toBe(3);
    expect(requests).toEqual([['POST', '/1.0/greetings', { name: 'Ada' }]]);
    expect(JSON.parse(out)).toEqual({
      args: ['Ada'],
      options: { dryRun: true, language: 'en' },
      answer: 'hello',
    });
  });

  it('lists its commands in the help, and has help for each', async () => {
    expect((await notesctl(['--help'])).out).toMatch(
      / greet \[options\] <name> \[address\] +Greet/,
    );
    expect((await notesctl(['greet'])).code).toBe(1);
    const { out } = await notesctl(['greet', '--help']);
    expect(out).toMatch(/^Usage: notesctl greet .*only say whom.*\nPolitely\.\n$/s);
  });

  it.each(['database', 'describe', 'import'])('keeps its own command named %s', async (name) => {
    const terminal = recordingTerminal();
    const own: ApplicationCommand = {
      usage: `${name} <note>`,
      description: 'Describe a note',
      run: async ({ args }) => terminal.out(`${args[0]}\n`),
    };
    const argv = ['--state-dir', '/x', name, 'first'];
    const code = await run(argv, {}, terminal, undefined, { commands: [own] });
    expect({ code, ...terminal.printed }).toEqual({ code: 0, out: 'first\n', err: '' });
  });

  it('reports a failure of its command like that of a built-in command', async () => {
    const { code, out, err } = await notesctl(['greet', 'Ada'], { status: 403, error: 'Not you' });
    expect({ code, out, err }).toEqual({ code: 1, out: '', err: 'Error: Not you\n' });
  });
});
