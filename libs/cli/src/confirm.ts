/** The confirmation prompt for irreversible changes. */
import type { Settings } from './settings.js';

export interface YesFlag {
  readonly yes?: boolean;
}

/** Lets a command fail before the slow work that precedes its prompt. @param purpose completes "Pass --yes to" */
export function requireTerminalOrYes(
  { terminal }: Settings,
  isConfirmed: boolean,
  purpose: string,
): void {
  if (isConfirmed || terminal.isInteractive) return;
  throw new Error(`Cannot prompt for confirmation without a terminal. Pass --yes to ${purpose}`);
}

/**
 * Prompts for confirmation, unless `--yes` was given.
 *
 * @param purpose completes "Pass --yes to"
 * @throws Error if there is no terminal, or if the answer is not `yes`
 */
export async function confirm(
  settings: Settings,
  question: string,
  isConfirmed: boolean,
  purpose = 'proceed',
): Promise<void> {
  requireTerminalOrYes(settings, isConfirmed, purpose);
  if (isConfirmed) return;
  const { terminal, signal } = settings;
  const answer = await terminal.ask(`${question} (yes/no): `, signal);
  if (answer.trim().toLowerCase() !== 'yes') throw new Error('Aborted; nothing was changed');
}
