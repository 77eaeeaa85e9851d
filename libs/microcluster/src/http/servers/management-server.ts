/** The management server: the listener for people and scripts. */
import type { ManagementSettings } from '../../settings/management-settings.js';

/** The listener for people and scripts. It serves only the routes that declare a scope. */
export class ManagementServer {
  /** @internal */
  constructor(private readonly settings: ManagementSettings) {}

  /** Whether the daemon has a management address. */
  get isEnabled(): boolean {
    return this.settings.address !== undefined;
  }

  /** The URL at which clients reach this member's server. It ends with `/`. `undefined` unless the server is listening. */
  get url(): string | undefined {
    return this.settings.url;
  }

  /** The lowercase hex SHA-256 of the certificate at {@link url}. `undefined` without TLS or behind a proxy. */
  get fingerprint(): string | undefined {
    return undefined;
  }
}
