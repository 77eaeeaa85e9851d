/** Lists and runs the commands of the daemon's libraries, and prints their results. */
import { isClientError } from '@microcluster/nest/client';
import {
  commandGroupsSchema,
  commandResultSchema,
  COMMANDS_PATH,
  TARGETED_COMMANDS_PATH,
  type CommandGroup,
} from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { confirm } from '../confirm.js';
import { parseResponse, request, requestOnMember } from '../connection.js';
import { assertFormat, printListing } from '../output/render.js';
import type { Settings } from '../settings.js';

export interface LibraryCall {
  readonly group: string;
  readonly name: string;
  readonly args: readonly string[];
  readonly options: Readonly<Record<string, unknown>>;
  readonly format: string;
  readonly yes: boolean;
  /** The member that runs the command, if it is not the daemon itself. */
  readonly member: string | undefined;
}

/** A Go daemon has no such commands. */
export async function listLibraryCommands(settings: Settings): Promise<CommandGroup[]> {
  try {
    const groups = await request(settings, 'GET', COMMANDS_PATH);
    return parseResponse(commandGroupsSchema, 'the list of commands', groups);
  } catch (error) {
    if (isClientError(error) && error.peerKind === 'go') return [];
    throw error;
  }
}

export async function runLibraryCommand(
  settings: Settings,
  { columns, confirm: question }: CommandGroup['commands'][number],
  { group, name, args, options, format, yes, member }: LibraryCall,
): Promise<void> {
  assertFormat(format);
  if (question !== undefined) await confirm(settings, question, yes, `run "${group} ${name}"`);
  const [path, body] = [`${group}/${name}`, { args, options }];
  const response = await (member === undefined
    ? request(settings, 'POST', `${COMMANDS_PATH}/${path}`, { body })
    : requestOnMember(settings, member, 'POST', `${TARGETED_COMMANDS_PATH}/${path}`, { body }));
  const { message, rows } = parseResponse(commandResultSchema, `${group} ${name}`, response);
  if (message !== undefined) settings.terminal.out(`${visible(message)}\n`);
  if (rows === undefined) return;
  const keys = columns?.length ? columns : Object.keys(rows[0] ?? {});
  if (keys.length === 0 && format !== 'json' && format !== 'yaml') return;
  const listing = {
    header: keys.map((key) => key.replaceAll(/_|(?<=[a-z])(?=[A-Z])/g, ' ').toUpperCase()),
    rows: rows.map((row) => keys.map((key) => cellOf(row[key]))),
    objects: rows,
    isSorted: true,
  };
  await printListing(settings, format, listing);
}

function cellOf(value: unknown): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}
