/** Builds the `forRoot()` and `forRootAsync()` of a service from one definition. */
import { withAsyncOptions, type AsyncModuleOptions } from '@microcluster/nest';
import type { DynamicModule } from '@nestjs/common';
import type { z } from 'zod';
import { parse } from './validation.js';

interface Definition {
  /** The name of the module's class, which a minifier may change. */
  readonly name: string;
  /** The injection token of the parsed options. */
  readonly token: string;
  readonly schema: z.ZodType;
  /** Returns the module without the provider of {@link token}. No option can change it. */
  readonly create: () => DynamicModule;
}

export class ServiceModule<Options> {
  constructor(private readonly definition: Definition) {}

  /** @throws ServiceError `INVALID_ARGUMENT` that lists every invalid option */
  forRoot(options: Options): DynamicModule {
    const { token, create } = this.definition;
    const settings = { provide: token, useValue: this.parse(options) };
    const module = create();
    return { ...module, providers: [settings, ...(module.providers ?? [])] };
  }

  /** An invalid option fails the startup with the error of {@link forRoot}. */
  forRootAsync(options: AsyncModuleOptions<Options>): DynamicModule {
    const { name, token, create } = this.definition;
    return withAsyncOptions(create(), options, {
      method: `${name}.forRootAsync()`,
      token,
      parse: (given) => this.parse(given),
    });
  }

  private parse(options: Options): unknown {
    return parse(this.definition.schema, options, `options of ${this.definition.name}`);
  }
}
