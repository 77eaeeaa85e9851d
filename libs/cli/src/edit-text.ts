/** Opens a text in the user's editor. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeText } from '@microcluster/nest/operator-input';

/** Available on every system that can run a daemon. */
const DEFAULT_EDITOR = 'vi';

/**
 * Runs `VISUAL` or `EDITOR` on a private temporary file. The command can have arguments, but shell quoting is not
 * supported.
 *
 * @param environment also passed to the editor
 * @returns the saved text
 * @throws Error if the editor cannot be started or fails
 */
export async function editText(
  text: string,
  environment: Readonly<Record<string, string | undefined>>,
  signal: AbortSignal,
): Promise<string> {
  const command = environment['VISUAL'] || environment['EDITOR'] || DEFAULT_EDITOR;
  const [program = DEFAULT_EDITOR, ...args] = command.trim().split(/\s+/);
  const directory = await mkdtemp(join(tmpdir(), 'microctl-edit-'));
  const file = join(directory, 'members.yaml');
  try {
    await writeFile(file, text, { mode: 0o600 });
    const editor = spawn(program, [...args, file], { stdio: 'inherit', env: environment, signal });
    const [code, died] = await once(editor, 'exit').catch((cause: unknown) => {
      signal.throwIfAborted();
      throw new Error(`The editor "${command}" cannot be run; set EDITOR`, { cause });
    });
    if (code !== 0) {
      throw new Error(`The editor "${command}" failed (${died ?? `code ${code}`})`);
    }
    return decodeText(await readFile(file));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
