/** The confirmation prompt for irreversible changes. */
import type { Settings } from './settings.js';

export interface YesFlag {
  readonly yes?: boolean;
}

/** Rejects a change that must not proceed unconfirmed. @param purpose completes "Pass --yes to" */
export function requireTerminalOrYes(
  { terminal }: Settings,
  isConfirmed: boolean,
  purpose: string,
): void {
  if (isConfirmed || terminal.isInteractive) return;
  throw new Error(`Cannot prompt for confirmation without a terminal. Pass --yes to ${purpose}`);
}

/**
 * Prompts for confirmation. Does nothing if there is no terminal or `--yes` was given.
 *
 * @throws Error if the answer is not `yes`
 */
export async function confirm(
  { terminal, signal }: Settings,
  question: string,
  isConfirmed: boolean,
): Promise<void> {
  if (isConfirmed || !terminal.isInteractive) return;
  const answer = await terminal.ask(`${question} (yes/no): `, signal);
  if (answer.trim().toLowerCase() !== 'yes') throw new Error('Aborted; nothing was changed');
}
