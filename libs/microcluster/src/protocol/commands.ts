/** The schemas with which `microctl` discovers and runs the commands of libraries (protocol.md, "Library commands"). */
import { z } from 'zod';

export const COMMANDS_PATH = '/core/control/commands';
/** Runs a command on the member in `?target=`. */
export const TARGETED_COMMANDS_PATH = '/core/internal/commands';

/** Response of `GET /core/control/commands`. */
export const commandGroupsSchema = z.array(
  z.object({
    name: z.string(),
    description: z.string(),
    commands: z.array(
      z.object({
        /** The name and the arguments: `show <id> [field]`. */
        usage: z.string(),
        description: z.string(),
        /** Option descriptions, keyed by their flags. */
        options: z.record(z.string(), z.string()).optional(),
        /** The properties to print as a table. */
        columns: z.array(z.string()).optional(),
        /** A question to ask on a terminal first. */
        confirm: z.string().optional(),
        /** The scope that a client of the management server needs. */
        scope: z.string().optional(),
        read_only: z.boolean().optional(),
      }),
    ),
  }),
);
export type CommandGroup = z.output<typeof commandGroupsSchema>[number];

/** Body of `POST /core/control/commands/{group}/{command}`. */
export const commandCallSchema = z.object({
  args: z.array(z.string()).default([]),
  options: z
    .record(z.string(), z.union([z.string(), z.boolean(), z.array(z.string())]))
    .default({}),
});

/** Its response: a sentence, rows, or neither. */
export const commandResultSchema = z.object({
  message: z.string().optional(),
  rows: z.array(z.record(z.string(), z.unknown())).optional(),
});
export type CommandResult = z.output<typeof commandResultSchema>;
