/** Runs the commands of `@microcluster/services` exactly as `microctl` does. */
import type { CommandResult } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { path, request } from '../../api/client.js';
import { useLoader, type Resource } from '../../api/resource.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { microctl } from '../../format.js';

export const REFRESH_MS = 3_000;
const READ_TIMEOUT_MS = 10_000;

/** The group, the command and its arguments. */
export type Words = readonly [group: string, command: string, ...args: string[]];
type Options = Readonly<Record<string, string>>;
type Result<Row> = Omit<CommandResult, 'rows'> & { readonly rows?: readonly Row[] };

/** Runs a command that changes nothing. */
export function read<Row>(
  words: Words,
  options: Options,
  signal: AbortSignal,
): Promise<Result<Row>> {
  const [group, command, ...args] = words;
  return request('POST', pathOf(group, command), {
    body: { args, options },
    signal,
    timeoutMs: READ_TIMEOUT_MS,
  });
}

/** The rows of a command that changes nothing, kept current. */
export function useRows<Row>(words: Words, options: Options = {}): Resource<readonly Row[]> {
  return useLoader(
    JSON.stringify([words, options]),
    async (signal) => (await read<Row>(words, options, signal)).rows ?? [],
    { everyMs: REFRESH_MS },
  );
}

export function commandLine([group, command, ...args]: Words): string {
  // Without `--`, a name that starts with a hyphen would be an option.
  const separator = args.some((arg) => arg.startsWith('-')) ? ['--'] : [];
  return microctl(group, command, ...separator, ...args);
}

/** A button that confirms and runs a command. */
export function CommandButton(props: {
  /** The text of the button. */
  readonly verb: string;
  /** Follows the verb in the dialog's title and in the button's accessible name. */
  readonly subject: string;
  readonly words: Words;
  /** The texts of the dialog's buttons. Default: the verb, and `Cancel`. */
  readonly confirm?: string;
  readonly dismiss?: string;
  readonly danger?: boolean;
  /** What the command does. */
  readonly children: string;
}): JSX.Element {
  const { verb, words, danger = false } = props;
  const [group, command, ...args] = words;
  const title = `${verb} ${props.subject}`;
  const run = async (): Promise<string> =>
    (await request<CommandResult>('POST', pathOf(group, command), { body: { args } })).message ??
    'Done';
  const dialog = (
    <ActionDialog
      title={title}
      confirm={props.confirm ?? verb}
      dismiss={props.dismiss}
      danger={danger}
      command={commandLine(words)}
      run={run}
    >
      <p>{props.children}</p>
    </ActionDialog>
  );
  return (
    <ActionButton small scope="jobs:write" label={title} dialog={dialog}>
      {verb}
    </ActionButton>
  );
}

function pathOf(group: string, command: string): string {
  return path`core/control/commands/${group}/${command}`;
}
