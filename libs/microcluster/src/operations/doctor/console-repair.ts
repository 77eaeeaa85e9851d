/** Builds the repairs that the console offers. */
import type { ConsoleAction, ConsoleRepair } from '../../protocol/overview.js';

/** @param advice the repair without the commands that the action replaces. Omit it if the repair has none. */
export function inConsole(kind: ConsoleAction['kind'], advice?: string): ConsoleRepair {
  return { advice, actions: [{ kind }] };
}

export function removalInConsole(member: string, advice: string): ConsoleRepair {
  return { advice, actions: [{ kind: 'remove-member', target: member }] };
}
