/** The options of `ConsoleModule`. */
import { ConfigurationError, type ManagementOptions } from '@microcluster/nest';
import { z } from 'zod';

/** The daemon's own `management` settings, such as `--management-address`, take precedence over these. */
export interface ConsoleOptions extends ManagementOptions {
  /** The product's name. Default: `Microcluster`. */
  readonly title?: string | undefined;
  /** An SVG, PNG, JPEG or WebP image of at most 512 KiB: its path, its `file:` URL or its bytes. */
  readonly logo?: string | URL | Uint8Array | undefined;
  /** The name of the command line, for the commands that the console shows. Default: the bundle's, or else `microctl`. */
  readonly command?: string | undefined;
  /** Lists the application's pages before those of the cluster. Default: `false`. */
  readonly applicationPagesFirst?: boolean | undefined;
  /** The page that opens after the login: the ID of a `@ConsolePage()`, or `overview`. Default: the first in the menu. */
  readonly startPage?: string | undefined;
}

/** How the console presents the product. */
export type Branding = z.output<typeof brandingSchema>;

export interface ParsedConsoleOptions {
  readonly branding: Branding;
  readonly management: ManagementOptions;
}

export const BRANDING = Symbol('BRANDING');

const brandingSchema = z.object({
  title: z
    .string({ error: 'must be text' })
    .trim()
    .regex(/^.{1,80}$/u, { error: 'must be one line of 1 to 80 characters' })
    .default('Microcluster'),
  logo: z
    .union([z.string().min(1), z.instanceof(URL), z.instanceof(Uint8Array)], {
      error: 'must be a path, a file URL or a Buffer',
    })
    .optional(),
  command: z
    .string({ error: 'must be text' })
    .regex(/^[\w./@-]+(?: [\w./@-]+)*$/, { error: 'must be a command such as notesctl' })
    // A bundle replaces this string with the name of its own command line.
    .default('microctl'),
  applicationPagesFirst: z.boolean({ error: 'must be true or false' }).default(false),
  startPage: z.string({ error: 'must be the ID of a page' }).optional(),
});

const optionsSchema = z.strictObject({
  ...brandingSchema.shape,
  // Accept any value here, because the framework validates these options.
  address: z.custom<ManagementOptions['address']>().optional(),
  url: z.custom<ManagementOptions['url']>().optional(),
  hostNames: z.custom<ManagementOptions['hostNames']>().optional(),
  trustedProxies: z.custom<ManagementOptions['trustedProxies']>().optional(),
  users: z.custom<ManagementOptions['users']>().optional(),
  setup: z.custom<ManagementOptions['setup']>().optional(),
  setupCodeFile: z.custom<ManagementOptions['setupCodeFile']>().optional(),
  scopes: z.custom<ManagementOptions['scopes']>().optional(),
});

/** @throws ConfigurationError that lists every invalid option */
export function parseConsoleOptions(options: ConsoleOptions): ParsedConsoleOptions {
  const result = optionsSchema.safeParse(options);
  if (!result.success) {
    const problems = result.error.issues.map(({ path, message }) => [...path, message].join(' '));
    throw new ConfigurationError(
      `Invalid options of ConsoleModule.forRoot(): ${problems.join('; ')}`,
    );
  }
  const { title, logo, command, applicationPagesFirst, startPage, ...management } = result.data;
  return { branding: { title, logo, command, applicationPagesFirst, startPage }, management };
}
