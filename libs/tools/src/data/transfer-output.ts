/** Prints the notes and the progress that the application sends while it copies data. */
import { z } from 'zod';

const CLEAR_LINE = '\r\u001B[2K';
const TERMINAL_INTERVAL_MS = 100;
const LOG_INTERVAL_MS = 5_000;

const messageSchema = z.union([
  z.object({ heading: z.string(), items: z.array(z.string()) }),
  z.object({ step: z.string(), done: z.number(), total: z.number() }),
  z.object({ mayCommit: z.boolean() }),
]);

export class TransferOutput {
  /** Whether an interruption can come too late to prevent the commit. */
  mayCommit = false;
  private step = '';
  private shownAt = 0;

  /** @returns false for a message that the application's own code has sent */
  handle(input: unknown): boolean {
    const { data: message } = messageSchema.safeParse(input);
    if (message === undefined) return false;
    if ('mayCommit' in message) this.mayCommit = message.mayCommit;
    else if ('step' in message) this.showProgress(message.step, message.done, message.total);
    else this.list(message.heading, message.items);
    return true;
  }

  list(heading: string, items: readonly string[]): void {
    this.clearProgress();
    console.log([`${heading}:`, ...items.map(printable)].join('\n  '));
  }

  clearProgress(): void {
    if (process.stderr.isTTY) process.stderr.write(CLEAR_LINE);
  }

  private showProgress(step: string, done: number, total: number): void {
    const { isTTY, columns } = process.stderr;
    const interval = isTTY ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS;
    if (step === this.step && performance.now() - this.shownAt < interval) return;
    this.step = step;
    this.shownAt = performance.now();
    const line = printable(`${step}: ${done} of ${total} rows`);
    process.stderr.write(isTTY ? CLEAR_LINE + line.slice(0, columns || undefined) : `${line}\n`);
  }
}

/** Names and values from a database must not control the terminal. */
export function printable(text: string): string {
  return text.replaceAll(/(?!\n)\p{Cc}/gu, '\uFFFD');
}
