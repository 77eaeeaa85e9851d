/** Bootstraps a cluster on the application under test during startup. */
import type { OnApplicationBootstrap } from '@nestjs/common';
import type { HttpAdapterHost } from '@nestjs/core';
import { MicroclusterAdapter, RunsOnWitness } from '@microcluster/nest';
import type { AddressSource } from '../address-book.js';

/** The options for bootstrapping. */
export interface BootstrapRequest {
  /** Member name. Default `n1`. */
  readonly name?: string;
  /** The `ip:port` of its Core API. Default: a free loopback address. */
  readonly address?: string;
  /** The configuration that is passed to the `preInit` and `postBootstrap` hooks. Default: empty. */
  readonly config?: Readonly<Record<string, string>>;
}

/**
 * A provider of the test's root module. Nest runs its hook after those of all imported modules, when the daemon is
 * running but not yet initialized.
 */
@RunsOnWitness()
export class BootstrapOnStart implements OnApplicationBootstrap {
  constructor(
    private readonly host: HttpAdapterHost,
    private readonly request: BootstrapRequest,
    private readonly addresses: AddressSource,
  ) {}

  /** @throws Error with the daemon's response if bootstrapping fails */
  async onApplicationBootstrap(): Promise<void> {
    const { name = 'n1', config = {} } = this.request;
    const address = this.request.address ?? (await this.addresses.addressOf('core'));
    const adapter: unknown = this.host.httpAdapter;
    if (!(adapter instanceof MicroclusterAdapter)) {
      throw new TypeError('The application under test must have a MicroclusterAdapter');
    }
    const response = await adapter.inject({
      method: 'POST',
      url: '/core/control',
      payload: { bootstrap: true, name, address, config },
    });
    if (response.statusCode !== 200) {
      throw new Error(
        `The application under test could not be bootstrapped as ${name} at ${address}: ${response.body.trim()}`,
      );
    }
  }
}
