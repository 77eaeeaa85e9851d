import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { fakeDaemon, type Reply } from './daemon.fixture.js';
import { run } from './program.js';
import { recordingTerminal } from './terminal.fixture.js';

/** A daemon that accepts the request and never responds. */
const frozen: Reply = { beginning: '' };
const HINT = 'check that the daemon is running, or raise --timeout';
const TOO_LATE = `Error: The command did not finish within 200 ms; ${HINT}\n`;

async function microctl(stateDir: string, argv: readonly string[], terminal = recordingTerminal()) {
  const code = await run(['--state-dir', stateDir, ...argv], {}, terminal);
  return { code, ...terminal.printed };
}

async function emptyDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'microctl-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

describe('an explicit --timeout', () => {
  it('aborts a backup whose daemon hangs halfway, and leaves no file', async () => {
    const { stateDir } = await fakeDaemon({ beginning: 'half of a back' });
    const target = await emptyDirectory();
    const result = await microctl(stateDir, ['backup', '-t', '1s', join(target, 'b.mcb')]);
    expect(result).toEqual({
      code: 1,
      out: '',
      err: `Error: The command did not finish within 1000 ms; ${HINT}\n`,
    });
    expect(await readdir(target)).toEqual([]);
  });

  it.each([
    ['/core/1.0/cluster', ['cluster', 'list']],
    ['/core/internal/sql', ['sql', '.dump']],
  ])('aborts a request and names it: %s', async (path, argv) => {
    const { stateDir } = await fakeDaemon(frozen);
    const result = await microctl(stateDir, [...argv, '-t', '200ms']);
    const what = `the control socket ${stateDir}/control.socket did not respond to GET ${path}`;
    expect(result).toEqual({ code: 1, out: '', err: `Error: ${what} within 200 ms; ${HINT}\n` });
  });

  it('reports that the outcome of a write is unknown', async () => {
    const { stateDir } = await fakeDaemon(frozen);
    const { code, err } = await microctl(stateDir, ['sql', 'DELETE FROM t', '-t', '500ms']);
    expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('(OUTCOME_UNKNOWN)') });
  });

  it.each([
    ['the checks of the doctor', ['doctor']],
    ['the plan of a removal', ['cluster', 'remove', 'c2', '--dry-run']],
  ])('aborts %s', async (_, argv) => {
    const { stateDir } = await fakeDaemon(frozen, frozen);
    const result = await microctl(stateDir, [...argv, '-t', '200ms']);
    expect(result).toEqual({ code: 1, out: '', err: TOO_LATE });
  });

  it('ends an event stream without an error', async () => {
    const { stateDir } = await fakeDaemon(frozen);
    const events = await microctl(stateDir, ['events', '-t', '200ms']);
    expect(events).toEqual({ code: 0, out: '', err: '' });
  });

  it('ends --watch even while a list request is pending', async () => {
    const { stateDir } = await fakeDaemon({ beginning: '', type: 'text/event-stream' }, frozen);
    const { code, err } = await microctl(stateDir, ['cluster', 'list', '--watch', '-t', '500ms']);
    expect({ code, err }).toEqual({
      code: 0,
      err: expect.stringContaining('did not respond to GET /core/1.0/cluster within 500 ms'),
    });
  });
});

describe('time spent waiting for input', () => {
  const LIST = '- id: 1\n  address: 127.0.0.1:9001\n  role: voter\n  name: c1\n';
  const anHourPasses = () => void vi.advanceTimersByTime(3_600_000);

  afterEach(() => {
    vi.useRealTimers();
  });

  async function edit(terminal: ReturnType<typeof recordingTerminal>, ...flags: string[]) {
    const stateDir = await emptyDirectory();
    for (const part of ['database', 'truststore']) await mkdir(join(stateDir, part));
    const cluster = '- ID: 1\n  Address: 127.0.0.1:9001\n  Role: 0\n';
    const trusted = 'name: c1\naddress: 127.0.0.1:9001\ncertificate: x\n';
    await writeFile(join(stateDir, 'database/cluster.yaml'), cluster);
    await writeFile(join(stateDir, 'truststore/c1.yaml'), trusted);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    return microctl(stateDir, ['cluster', 'edit', '-t', '10m', ...flags], terminal);
  }

  it('does not count while the user answers a prompt or edits', async () => {
    const terminal = recordingTerminal({
      answers: ['yes'],
      editor: (text) => text.replace('role: voter', 'role: spare'),
      onWait: anHourPasses,
    });
    const { code, err } = await edit(terminal);
    expect({ code, err }).toEqual({
      code: 1,
      err: expect.stringMatching(/Error: cluster edit: At least one voter is required\n$/),
    });
  });

  it.each([
    ['.dump', 'application/sql', 'COMMIT;\n'],
    ['DELETE FROM t', 'application/x-ndjson', '{"rows_affected":1}\n'],
  ])(
    'does not count while the output of "sql %s" drains',
    async (query, type, beginning) => {
      const { stateDir } = await fakeDaemon({ beginning, type });
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
      const terminal = {
        ...recordingTerminal(),
        async drain() {
          anHourPasses();
          throw new Error('The reader has gone');
        },
      };
      const { err } = await microctl(stateDir, ['sql', query, '-t', '10m'], terminal);
      expect(err).toBe('Error: The reader has gone\n');
    },
    5000,
  );

  it('counts while a program writes to standard input', async () => {
    const terminal = recordingTerminal({ input: LIST, onWait: anHourPasses });
    const { code, err } = await edit(terminal, '--yes');
    expect({ code, err }).toEqual({
      code: 1,
      err: `Error: The command did not finish within 600000 ms; ${HINT}\n`,
    });
  });

  it('resumes with the remaining time after the user has answered', async () => {
    const terminal = recordingTerminal({
      answers: ['yes'],
      editor: (text) => {
        setImmediate(anHourPasses);
        return text;
      },
    });
    const { code, err } = await edit(terminal);
    expect({ code, err }).toEqual({
      code: 1,
      err: expect.stringContaining('The command did not finish within 600000 ms'),
    });
  });
});
