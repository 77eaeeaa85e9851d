/** Where a command reads and writes: the process's own streams, or a test's. */
import { fstatSync, writeFileSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';

export interface AskOptions {
  readonly isSecret?: boolean;
}

export interface Terminal {
  out(text: string): void;
  err(text: string): void;
  /** Everything on standard input, as text. */
  readInput(signal: AbortSignal): Promise<string>;
  /** Standard input as it arrives. Without this method, commands use {@link readInput}. */
  streamInput?(signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** Whether standard error is a terminal, even if standard input is redirected. Default: {@link isInteractive}. */
  readonly showsProgress?: boolean;
  /** Whether a person sits there: standard input and standard error are a terminal. Otherwise nothing prompts. */
  readonly isInteractive: boolean;
  /**
   * Puts a question on standard error and reads the answer; only where {@link isInteractive}.
   *
   * @param options.isSecret shows nothing of the answer. Default `false`
   */
  ask(question: string, signal: AbortSignal, options?: AskOptions): Promise<string>;
  /**
   * Lets the person change a text; only where {@link isInteractive}.
   *
   * @returns the text as it was saved
   */
  edit(text: string, signal: AbortSignal): Promise<string>;
}

/** The streams of this process. */
export const terminal: Terminal = {
  out(text) {
    // Without `bigint`, a look at a pipe keeps imports from following links (nodejs/node#51142).
    const isFile = fstatSync(process.stdout.fd, { bigint: true }).isFile();
    // Node's stream leaves out, without a word, what a disk that is almost full did not take.
    if (isFile) writeFileSync(process.stdout.fd, Buffer.from(text));
    else process.stdout.write(text);
  },
  err: (text) => void process.stderr.write(text),
  async readInput(signal) {
    const chunks: Buffer[] = [];
    for await (const chunk of addAbortSignal(signal, process.stdin))
      chunks.push(Buffer.from(chunk));
    const { decodeWithoutLoss } = await import('@microcluster/nest/operator-input');
    return decodeWithoutLoss(Buffer.concat(chunks), 'The standard input');
  },
  streamInput: (signal) => addAbortSignal(signal, process.stdin),
  showsProgress: process.stderr.isTTY === true,
  isInteractive: process.stdin.isTTY === true && process.stderr.isTTY === true,
  async ask(question, signal, options) {
    if (options?.isSecret === true) {
      const { askSecret } = await import('./ask-secret.js');
      return askSecret(question, signal);
    }
    const { createInterface } = await import('node:readline/promises');
    const lines = createInterface({ input: process.stdin, output: process.stderr });
    // The end of the input (Ctrl-D) is no answer.
    const ended = new Promise<string>((resolve) => lines.once('close', () => resolve('')));
    try {
      return await Promise.race([lines.question(question, { signal }), ended]);
    } finally {
      lines.close();
    }
  },
  async edit(text, signal) {
    const { editText } = await import('./edit-text.js');
    return editText(text, process.env, signal);
  },
};
