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

/** The rows of a command that changes nothing, kept current. */
export function useRows<Row>(words: Words, options: Options = {}): Resource<readonly Row[]> {
  const [group, command, ...args] = words;
  const load = async (signal: AbortSignal): Promise<readonly Row[]> => {
    const call = { body: { args, options }, signal, timeoutMs: READ_TIMEOUT_MS };
    return (await request<Result<Row>>('POST', pathOf(group, command), call)).rows ?? [];
  };
  return useLoader(JSON.stringify([words, options]), load, { everyMs: REFRESH_MS });
}

export function commandLine(
  [group, command, ...args]: Words,
  flags: readonly string[] = [],
): string {
  // Without `--`, a name that starts with a hyphen would be an option.
  const separator = args.some((arg) => arg.startsWith('-')) ? ['--'] : [];
  return microctl(group, command, ...flags, ...separator, ...args);
}

/** A button that confirms and runs a command. */
export function CommandButton(props: {
  /** The text of the button. */
  readonly verb: string;
  /** Follows the verb in the dialog's title and in the button's accessible name. */
  readonly subject: string;
  readonly words: Words;
  /** Boolean options, each with its name in the request and its flag. */
  readonly flags?: Readonly<Record<string, string>>;
  /** The texts of the dialog's buttons. Default: the verb, and `Cancel`. */
  readonly confirm?: string;
  readonly dismiss?: string;
  readonly danger?: boolean;
  /** What the command does. */
  readonly children: string;
}): JSX.Element {
  const { verb, words, flags = {}, danger = false } = props;
  const [group, command, ...args] = words;
  const title = `${verb} ${props.subject}`;
  const options = Object.fromEntries(Object.keys(flags).map((name) => [name, true]));
  const run = async (): Promise<string> =>
    (await request<CommandResult>('POST', pathOf(group, command), { body: { args, options } }))
      .message ?? 'Done';
  const dialog = (
    <ActionDialog
      title={title}
      confirm={props.confirm ?? verb}
      dismiss={props.dismiss}
      danger={danger}
      command={commandLine(words, Object.values(flags))}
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
