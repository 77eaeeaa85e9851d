/** A terminal for tests, which records output and answers prompts. */
import type { Terminal } from './terminal.js';

export interface RecordingTerminal extends Terminal {
  readonly printed: { out: string; err: string };
  /** The prompts that were shown. */
  readonly questions: string[];
  /** The prompts whose input was hidden. */
  readonly secrets: string[];
  /** The texts that were opened in the editor. */
  readonly edited: string[];
}

/**
 * @param options.input the content of standard input
 * @param options.onWait called while the user answers, edits or types
 * @param options.editor the user's edit. By default the text is unchanged.
 * @param options.answers the answers to the prompts, in order. Setting this makes the terminal interactive.
 */
export function recordingTerminal(
  options: {
    readonly input?: string;
    readonly onWait?: () => void;
    readonly answers?: readonly string[];
    readonly editor?: (text: string) => string;
  } = {},
): RecordingTerminal {
  const printed = { out: '', err: '' };
  const questions: string[] = [];
  const secrets: string[] = [];
  const edited: string[] = [];
  const left = [...(options.answers ?? [])];
  return {
    printed,
    questions,
    secrets,
    edited,
    isInteractive: options.answers !== undefined,
    out: (text) => {
      printed.out += text;
    },
    err: (text) => {
      printed.err += text;
    },
    async readInput(signal) {
      options.onWait?.();
      signal.throwIfAborted();
      return options.input ?? '';
    },
    async *streamInput(signal) {
      yield Buffer.from(await this.readInput(signal));
    },
    async ask(question, signal, { isSecret = false } = {}) {
      questions.push(question);
      if (isSecret) secrets.push(question);
      options.onWait?.();
      signal.throwIfAborted();
      return left.shift() ?? '';
    },
    async edit(text, signal) {
      edited.push(text);
      options.onWait?.();
      signal.throwIfAborted();
      return options.editor?.(text) ?? text;
    },
  };
}
