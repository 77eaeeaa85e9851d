/** The `microctl` commands of libraries. They run in the daemon, so the stock `microctl` needs no plugins. */
import { Injectable } from '@nestjs/common';
import { ConfigurationError } from '../errors/expected-failure.js';
import { badRequest, MicroclusterError } from '../errors/microcluster-error.js';
import type { RequestAuthorization } from '../http/core-router/core-route.js';
import {
  commandGroupsSchema,
  type CommandGroup,
  type CommandResult,
} from '../protocol/commands.js';
import { ScopeCatalog } from '../protocol/scopes.js';
import { cliGroupOf, type CliCall } from './decorators.js';
import type { ExtensionMethod } from './extension-methods.js';

type Command = ExtensionMethod<'command'>;

const DEFAULT_SCOPE = 'commands';

interface Group {
  readonly description: string;
  readonly commands: Map<string, Command>;
}

@Injectable()
export class ExtensionCommands {
  private readonly groups = new Map<string, Group>();

  constructor(private readonly scopes: ScopeCatalog) {}

  /** @throws TypeError if the command has no group, is declared twice, or has an undeclared scope */
  add(command: Command): void {
    const { instance, usage } = command;
    const declared = cliGroupOf(instance);
    if (declared === undefined) {
      throw new ConfigurationError(
        `${instance.constructor.name} has a @CliCommand() method; add @CliGroup() to the class`,
      );
    }
    const group = this.groups.get(declared.name) ?? { ...declared, commands: new Map() };
    const [name = ''] = usage.split(' ');
    if (group.commands.has(name)) {
      throw new ConfigurationError(
        `The command "${declared.name} ${name}" is declared twice; rename one of them`,
      );
    }
    this.scopes.requireDeclared(
      command.scope ?? DEFAULT_SCOPE,
      `The command "${declared.name} ${name}"`,
    );
    group.commands.set(name, command);
    this.groups.set(declared.name, group);
  }

  describe(): CommandGroup[] {
    return commandGroupsSchema.parse(
      [...this.groups]
        .toSorted(([a], [b]) => (a < b ? -1 : 1))
        .map(([name, { description, commands }]) => ({
          name,
          description,
          commands: [...commands.values()].map((command) => ({
            ...command,
            scope: command.scope ?? DEFAULT_SCOPE,
            read_only: command.readOnly ?? false,
          })),
        })),
    );
  }

  /**
   * Finds a command, names its audit entry, and checks its scope.
   *
   * @throws MicroclusterError 404 for an unknown command, or 403 without its scope
   */
  authorize(group: string, name: string, call: CliCall, caller: RequestAuthorization): Command {
    const command = this.groups.get(group)?.commands.get(name);
    if (command === undefined) {
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: `Command "${group} ${name}"` });
    }
    // Record only the first argument, which names the command's object. Further arguments and options can be secret.
    const [target] = call.args;
    caller.audit(command.readOnly !== true && { action: `${group}.${name}`, target: target ?? '' });
    caller.requireScope(command.scope ?? DEFAULT_SCOPE);
    return command;
  }

  /** @throws MicroclusterError as {@link authorize} does, or 400 for a wrong number of arguments */
  async run(
    group: string,
    name: string,
    call: CliCall,
    caller: RequestAuthorization,
  ): Promise<CommandResult> {
    const command = this.authorize(group, name, call, caller);
    const parameters = command.usage.split(' ').slice(1);
    const required = parameters.filter((parameter) => parameter.startsWith('<'));
    if (call.args.length < required.length || call.args.length > parameters.length) {
      const reason = `Wrong number of arguments; use: ${group} ${command.usage}`;
      throw badRequest(reason);
    }
    const result = await command.call(call);
    if (typeof result === 'string') return { message: result };
    return Array.isArray(result) ? { rows: result } : {};
  }
}
