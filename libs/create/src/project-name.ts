/** Validates a project's name, which also names its Debian package, its system user and its Kubernetes resources. */
import { CreateError } from './create-error.js';

/** The longest user name that `useradd` accepts. The other uses allow longer names. */
const MAX_LENGTH = 32;

const RESERVED = [
  {
    reason: 'Debian has a user or group with that name',
    names:
      'adm audio backup bin daemon disk games irc list lp mail man news nobody nogroup operator proxy root shadow ' +
      'src staff sudo sync sys tty users uucp video www-data',
  },
  {
    reason: 'its daemon or its command line would replace a system program',
    names: 'journal login node npm sh system test',
  },
  { reason: 'YAML does not read it as a string', names: 'false no null off on true yes' },
];

/** @throws {CreateError} with the rule that `name` breaks */
export function checkProjectName(name: string): void {
  const problem = problemOf(name);
  if (problem === undefined) return;
  throw new CreateError(
    `Cannot name the project ${JSON.stringify(name)}: ${problem}. Choose another folder, or pass --name.`,
  );
}

function problemOf(name: string): string | undefined {
  if (name.length < 2 || name.length > MAX_LENGTH) {
    return `a name must have 2 to ${MAX_LENGTH} characters`;
  }
  if (!/^[a-z][a-z\d-]*[a-z\d]$/.test(name)) {
    return 'a name must consist of lowercase letters, digits and hyphens, start with a letter, and not end with a hyphen';
  }
  return RESERVED.find(({ names }) => names.split(' ').includes(name))?.reason;
}
