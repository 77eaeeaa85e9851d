/** `microctl describe`: shows a member's identity and configuration. */
import { daemonConfigSchema, rawFields, serverSchema } from '@microcluster/nest/internal/protocol';
import { parseResponse, withDaemon, type Connection } from '../connection.js';
import { printListing } from '../output/render.js';
import type { Settings } from '../settings.js';

/** The fields are in output order. */
const server = rawFields(serverSchema, ['name', 'address', 'version', 'ready']);
const configuration = rawFields(daemonConfigSchema, []);
const CONFIGURATION = '/core/1.0/daemon/config';

/**
 * Prints one object. It omits the configuration while the database is closed, or if the daemon has no endpoint for it.
 */
export async function describeMember(settings: Settings, format: string): Promise<void> {
  if (format !== 'yaml' && format !== 'json') throw new Error(`Invalid format "${format}"`);
  const description = await withDaemon(settings, async (daemon) => {
    const info = parseResponse(server, 'GET /core/1.0', await daemon.request('GET', '/core/1.0'));
    if (!info.ready) return info;
    return { ...info, ...(await configurationOf(daemon)) };
  });
  await printListing(settings, format, { header: [], rows: [], objects: description });
}

async function configurationOf(daemon: Connection): Promise<object> {
  const { isClientError } = await import('@microcluster/nest/client');
  try {
    // Go members ignore the parameter and return the stored configuration.
    const response = await daemon.request('GET', `${CONFIGURATION}?in-force=true`);
    return parseResponse(configuration, `GET ${CONFIGURATION}`, response);
  } catch (error) {
    // Return nothing for Go members before 3.1, which have no such endpoint.
    if (isClientError(error) && error.peerKind === 'go') return {};
    throw error;
  }
}
