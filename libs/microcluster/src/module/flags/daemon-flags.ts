/** A daemon's parsed command line, and how it combines with the options in code. */

/** Describes a daemon's command line. */
export interface DaemonProgram {
  /** The program's name in the help. Default: the name of the executed file. */
  readonly name?: string;
  /** The first sentence of the help. Default: a general description. */
  readonly description?: string;
  /** What `--version` prints. Default: the `version` of `MicroclusterModule`. */
  readonly version?: string;
  /** The program's own flags and their descriptions, such as `{ '--zone <name>': 'the zone of this machine' }`. */
  readonly options?: Readonly<Record<string, string>>;
}

/** A value for the option at a path such as `timeouts.ready`. */
export interface FlagSetting {
  readonly option: string;
  readonly value: string | number | boolean;
  readonly source: 'flag' | 'environment';
}

/** The result of `parseDaemonFlags`. Pass it to `runDaemon` as `flags`. */
export interface DaemonFlags {
  /** The flags on the command line, by their names in camel case. A flag without a value is `true`. */
  readonly values: Readonly<Record<string, string | true | undefined>>;
  /** The options that the standard flags and their environment variables set. */
  readonly settings: readonly FlagSetting[];
}

/**
 * Returns a copy of `options` with the settings applied. A flag takes precedence over an option, and an option over an
 * environment variable.
 */
export function withSettings<T extends object>(options: T, settings: readonly FlagSetting[]): T {
  return settings.reduce(
    (result, setting) => withSetting(result, setting.option.split('.'), setting),
    options,
  );
}

function withSetting<T extends object>(
  options: T,
  [key = '', ...rest]: readonly string[],
  setting: FlagSetting,
): T {
  const current: unknown = Reflect.get(options, key);
  if (rest.length > 0) return { ...options, [key]: withSetting(current ?? {}, rest, setting) };
  return setting.source === 'flag' || current === undefined
    ? { ...options, [key]: setting.value }
    : options;
}
