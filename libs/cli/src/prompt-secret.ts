/** Prompts for a secret without echoing it to the screen or the scrollback. */
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';

/** Lines that arrive within this many milliseconds belong to one paste. No user types that fast. */
const PASTE_MS = 50;

/**
 * Writes `question` to `output` and reads the reply from the terminal `input` without echoing it.
 *
 * @returns the input, including the line breaks of pasted text, or an empty string at the end of input (Ctrl-D)
 * @throws the reason of `signal`
 */
export async function promptSecret(
  question: string,
  signal: AbortSignal,
  input: NodeJS.ReadableStream = process.stdin,
  output: NodeJS.WritableStream = process.stderr,
): Promise<string> {
  signal.throwIfAborted();
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // `terminal: true` turns off the terminal's echo and makes keys such as backspace work.
  const reader = createInterface({ input, output: nowhere, terminal: true, historySize: 0 });
  const answer: string[] = [];
  let pasting: NodeJS.Timeout | undefined;
  output.write(question);
  try {
    return await new Promise<string>((resolve, reject) => {
      reader.on('line', (line) => {
        answer.push(line);
        clearTimeout(pasting);
        pasting = setTimeout(() => {
          // If the last pasted line has no line break, it is still in the buffer. Wait for the user to press Enter.
          if (reader.line === '') resolve(answer.join('\n'));
        }, PASTE_MS);
      });
      reader.once('close', () => resolve(answer.join('\n')));
      // Send SIGINT here, because in raw mode the terminal does not send SIGINT itself.
      reader.once('SIGINT', () => process.kill(process.pid, 'SIGINT'));
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
  } finally {
    clearTimeout(pasting);
    reader.close();
    output.write('\n');
  }
}
