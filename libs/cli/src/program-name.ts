/** Rewrites the program name in suggested commands, so that the user can paste them. */

/** Replaces `microctl` in a message with the name that the user typed. */
export type RewriteProgramName = (text: string) => string;

/**
 * Messages from the CLI, the framework and the daemon all say `microctl`, because their authors do not know what an
 * application calls its CLI.
 *
 * @param name the application's name for the program
 * @param environment shows whether npx started the program, in which case it is not on the shell's `PATH`
 */
export function programNameRewriter(
  name: string,
  environment: Readonly<Record<string, string | undefined>>,
): RewriteProgramName {
  const [started] = (environment['npm_lifecycle_script'] ?? '').replaceAll("'", '').split(' ');
  const isByNpx = environment['npm_lifecycle_event'] === 'npx' && started === name;
  const typed = isByNpx ? `npx ${name}` : name;
  return (text) => text.replaceAll(/(?<![\w/.-])microctl(?= [a-z-])/g, () => typed);
}
