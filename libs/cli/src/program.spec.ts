import { describe, expect, it } from 'vitest';
import { run } from './program.js';
import { recordingTerminal } from './terminal.fixture.js';

async function microctl(argv: string[], environment: Record<string, string> = {}) {
  const terminal = recordingTerminal();
  const code = await run(argv, environment, terminal);
  return { code, ...terminal.printed };
}

/** A command, as parsed from its help. */
interface Described {
  readonly path: string[];
  readonly isGroup: boolean;
  readonly required: number;
  readonly optional: number;
}

async function commandTree(path: string[] = []): Promise<Described[]> {
  const { code, out, err } = await microctl([...path, '--help']);
  expect({ code, err }).toEqual({ code: 0, err: '' });
  const usage = /^Usage: .*/.exec(out)?.[0].replace('[options]', '') ?? '';
  const section = path.length === 0 ? /print help\n([^]*)/ : /^Commands:\n((?: .*\n)+)/m;
  const list = section.exec(out)?.[1] ?? '';
  const names = list.match(/(?<=^ {2})\w\S*/gm) ?? [];
  const children = await Promise.all(names.map((name) => commandTree([...path, name])));
  const [required, optional] = [usage.split('<').length - 1, usage.split('[').length - 1];
  return [{ path, isGroup: names.length > 0, required, optional }, ...children.flat()];
}

function wrongUses({ path, isGroup, required, optional }: Described): string[][] {
  const words = (count: number): string[] => Array.from({ length: count }, () => 'x');
  const tooFew = Array.from({ length: isGroup ? 1 : required }, (_, count) => words(count));
  const tooMany = words(required + optional + 1);
  const unknownOption = [...words(required), '--frobnicate'];
  const missingValue = [...words(required), '--timeout'];
  return [...tooFew, tooMany, unknownOption, missingValue].map((rest) => [...path, ...rest]);
}

describe('microctl', () => {
  it('exits with 1 and prints the help or its command after every usage error', async () => {
    const uses = (await commandTree()).flatMap(wrongUses);
    expect(uses).toEqual(expect.arrayContaining([['import'], ['tokens', 'add'], ['cluster']]));
    for (const argv of [...uses, ['restore'], ['restore', '--yes'], ['backups', 'verify']]) {
      const { code, out, err } = await microctl(argv, { STATE_DIR: '/nowhere' });
      expect({ argv, code, out, err }).toEqual({
        argv,
        code: 1,
        out: '',
        err: expect.stringMatching(
          /^(Error: .*\n)?(Usage: microctl |See "microctl [\w -]*--help")/s,
        ),
      });
    }
  });

  it.each([
    [['cluster', 'list', '--frobnicate'], "unknown option '--frobnicate'"],
    [['waitready', '--timeout', 'soon'], 'Invalid duration "soon"'],
    [
      ['events', '-t', '600h'],
      'Invalid duration "600h": the maximum timeout is 596h31m; use 0 to disable it',
    ],
    [['shutdown', '-t', '2147483.648'], 'Invalid duration "2147483.648"'],
    [['shutdown', '-t', '2147483.647'], 'Missing state directory'],
    [['shutdown'], 'Missing state directory'],
    [
      ['--state-dir', '/x', 'init', 'c1', '127.0.0.1:1'],
      'Option must be one of bootstrap or token',
    ],
    [
      ['--state-dir', '/x', 'init', 'c1', '127.0.0.1:1', '--bootstrap', '--token', 't'],
      'Option must be one of bootstrap or token',
    ],
    [['--state-dir', '/x', 'init', 'c1', 'here', '--bootstrap'], 'Received invalid address "here"'],
    [
      ['--state-dir', '/x', 'init', 'c1', '127.0.0.1:1', '--bootstrap', '--config', 'a=1,b'],
      'Malformed additional configuration value b',
    ],
    [['--state-dir', '/x', 'cluster', 'list', '-f', 'xml'], 'Invalid format "xml"'],
    [['--state-dir', '/x', 'cluster', 'list', 'c2'], 'Received invalid address "c2"'],
    [['--state-dir', '/x', 'cluster', 'list', '--local', '10.0.0.1:1'], 'leave out the address'],
    [['--state-dir', '/x', 'describe', '-f', 'csv'], 'Invalid format "csv"'],
    [
      ['--state-dir', '/x', 'tokens', 'add', 'c2', '-e', 'soon'],
      'Invalid value for expire-after: Invalid duration "soon"',
    ],
    [
      ['--state-dir', '/nowhere', 'shutdown'],
      '/nowhere/control.socket: it does not exist; start the daemon',
    ],
  ])('fails with an error message: %j', async (argv, text) => {
    const { code, out, err } = await microctl(argv);
    expect({ code, out }).toEqual({ code: 1, out: '' });
    expect(err).toMatch(/^Error: /);
    expect(err).toContain(text);
  });

  it.each([
    [['docter'], 'docter', 'doctor', 'microctl'],
    [['clustr', 'list', '--format', 'json'], 'clustr', 'cluster', 'microctl'],
    [['cluster', 'lst'], 'lst', 'list', 'microctl cluster'],
    [['database', 'verfy'], 'verfy', 'verify', 'microctl database'],
  ])(
    'suggests the nearest command instead of the help: %j',
    async (argv, typed, nearest, group) => {
      expect(await microctl(argv)).toEqual({
        code: 1,
        out: '',
        err: `Error: unknown command '${typed}'\n(Did you mean ${nearest}?)\nSee "${group} --help".\n`,
      });
    },
  );

  it('lists every command under a heading', async () => {
    const { out } = await microctl(['--help']);
    expect(out).toMatch(/^Formation:\n {2}init [^]*^Data:\n {2}sql /m);
    expect(out).not.toMatch(/^Commands:/m);
  });

  it('takes the state directory from the environment', async () => {
    const { err } = await microctl(['shutdown'], { STATE_DIR: '/nowhere' });
    expect(err).toContain('/nowhere/control.socket');
  });
});
