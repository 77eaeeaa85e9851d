/** Runs a command's action with its timeout, and records the exit code. */
import { anySignal } from '@microcluster/nest/timers';
import type { Command } from 'commander';
import { CommandTimeout } from './command-timeout.js';
import { isTimeoutGiven } from './command-line.js';
import { escapingTerminal } from './output/escaping-terminal.js';
import type { Settings } from './settings.js';
import { targetFlagsOf, type Needs, type TargetResolver } from './target.js';
import type { Terminal } from './terminal.js';

export interface GlobalOptions {
  readonly debug?: boolean;
  readonly verbose?: boolean;
  readonly timeout: number;
}

/**
 * What an expired timeout means: `fail` is an error, `end` is the normal end of a stream, and with `own` the command
 * enforces the timeout itself.
 */
type OnTimeout = 'fail' | 'end' | 'own';

interface PerformOptions {
  /** Default `fail` */
  readonly onTimeout?: OnTimeout;
  /** Default `daemon` */
  readonly needs?: Needs;
}

export type Perform = (
  command: Command,
  work: (settings: Settings) => Promise<number | void>,
  options?: PerformOptions,
) => Promise<void>;

/** Creates an action that imports a command's function, and calls it with the settings, the arguments and the flags. */
export type Lazy = (
  load: () => Promise<(settings: Settings, ...args: never[]) => Promise<number | void>>,
  options?: PerformOptions,
) => (this: Command) => Promise<void>;

export class CommandRun {
  code = 0;

  constructor(
    private readonly targets: TargetResolver,
    private readonly terminal: Terminal,
    private readonly signal: AbortSignal,
  ) {}

  /**
   * An explicit `--timeout` applies to the whole command. The default applies only to each request, because it would
   * otherwise abort commands that legitimately send many slow requests.
   */
  readonly perform: Perform = async (
    command,
    work,
    { onTimeout = 'fail', needs = 'daemon' } = {},
  ) => {
    const { signal, terminal } = this;
    const settings = await this.settings(command, needs);
    const hasTimeout = onTimeout !== 'own' && isTimeoutGiven(command);
    const timeout = new CommandTimeout(hasTimeout ? settings.timeoutMs : 0);
    const both = anySignal(signal, timeout.signal);
    try {
      const code = await work({
        ...settings,
        signal: both,
        terminal: escapingTerminal(timeout.pausedForUser(terminal)),
      });
      this.code = code ?? 0;
    } catch (error) {
      if (signal.aborted) throw error;
      if (!timeout.signal.aborted) {
        if (settings.remote === undefined) throw error;
        const { withRemoteHint } = await import('./remote-hint.js');
        throw withRemoteHint(error, settings.remote.url);
      }
      if (onTimeout === 'fail') throw timeout.failure(error);
    } finally {
      timeout.stop();
    }
  };

  readonly lazy: Lazy = (load, options) => {
    const { perform } = this;
    return function () {
      const args = [...this.processedArgs, this.opts()] as never[];
      return perform(this, async (settings) => (await load())(settings, ...args), options);
    };
  };

  private async settings(command: Command, needs: Needs): Promise<Settings> {
    const options = command.optsWithGlobals<GlobalOptions>();
    return {
      ...(await this.targets.resolve(targetFlagsOf(command), needs)),
      timeoutMs: options.timeout,
      hasTimeout: isTimeoutGiven(command),
      verbose: options.verbose === true || options.debug === true,
      terminal: this.terminal,
      signal: this.signal,
    };
  }
}
