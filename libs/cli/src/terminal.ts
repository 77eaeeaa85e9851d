/** The input and output of a command: the streams of the process, or a fake in tests. */
import { once } from 'node:events';
import { fstatSync, writeFileSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import { buffer } from 'node:stream/consumers';

export interface AskOptions {
  readonly isSecret?: boolean;
}

export interface Terminal {
  out(text: string): void;
  err(text: string): void;
  /** Waits until standard output has room. Call it between the parts of a large output, which would otherwise fill the memory. */
  drain?(signal: AbortSignal): Promise<void>;
  /** Everything on standard input, as text. */
  readInput(signal: AbortSignal): Promise<string>;
  /** Standard input as it arrives. Without this method, commands use {@link readInput}. */
  streamInput?(signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** Whether standard error is a terminal, even if standard input is redirected. Default: {@link isInteractive}. */
  readonly showsProgress?: boolean;
  /** Whether standard input and standard error are both a terminal. Commands prompt only if they are. */
  readonly isInteractive: boolean;
  /**
   * Prompts on standard error and reads the answer. Requires {@link isInteractive}.
   *
   * @param options.isSecret hides the input. Default `false`
   */
  ask(question: string, signal: AbortSignal, options?: AskOptions): Promise<string>;
  /**
   * Opens a text in the user's editor. Requires {@link isInteractive}.
   *
   * @returns the saved text
   */
  edit(text: string, signal: AbortSignal): Promise<string>;
}

/** The streams of this process. */
export const terminal: Terminal = {
  out(text) {
    const isFile = fstatSync(process.stdout.fd).isFile();
    // Write to a file directly, because Node's stream silently drops the rest of a partial write to an almost full disk.
    if (isFile) writeFileSync(process.stdout.fd, Buffer.from(text));
    else process.stdout.write(text);
  },
  err: (text) => void process.stderr.write(text),
  async drain(signal) {
    if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain', { signal });
  },
  async readInput(signal) {
    const input = await buffer(addAbortSignal(signal, process.stdin));
    const { decodeWithoutLoss } = await import('@microcluster/nest/operator-input');
    return decodeWithoutLoss(input, 'The standard input');
  },
  streamInput: (signal) => addAbortSignal(signal, process.stdin),
  showsProgress: process.stderr.isTTY === true,
  isInteractive: process.stdin.isTTY === true && process.stderr.isTTY === true,
  async ask(question, signal, options) {
    if (options?.isSecret === true) {
      const { promptSecret } = await import('./prompt-secret.js');
      return promptSecret(question, signal);
    }
    const { createInterface } = await import('node:readline/promises');
    const lines = createInterface({ input: process.stdin, output: process.stderr });
    // The end of input (Ctrl-D) counts as an empty answer.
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
