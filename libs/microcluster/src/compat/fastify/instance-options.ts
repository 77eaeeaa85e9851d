/** Reads the options of an existing Fastify instance. The public `initialConfig` omits some, such as `trustProxy`. */
import { requireApi } from '../require-api.js';

/** The description of the private symbol under which Fastify stores its options. */
const OPTIONS_SYMBOL = 'fastify.options';

/**
 * The options that `instance` was created with, including Fastify's defaults.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if Fastify stores them elsewhere
 */
export function fastifyOptionsOf(instance: object): object {
  const key = Object.getOwnPropertySymbols(instance).find(
    ({ description }) => description === OPTIONS_SYMBOL,
  );
  const options: unknown = key && Reflect.get(instance, key);
  requireApi(
    typeof options === 'object' && options !== null,
    'fastify',
    `Symbol(${OPTIONS_SYMBOL})`,
  );
  return options;
}
