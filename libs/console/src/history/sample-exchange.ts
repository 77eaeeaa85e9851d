/** The request with which a member copies samples from another one. */
import { isClientError, type MicroclusterClient } from '@microcluster/nest/client';
import { BadRequestException } from '@nestjs/common';
import { batchSchema, type HistoryBuffer } from './history-buffer.js';

export const SAMPLES_ROUTE = 'console/samples';

export interface SamplesQuery {
  /** The newest slot that the caller has of each log. It gets the other logs completely. */
  readonly positions: ReadonlyMap<string, number>;
  /** Whether the caller also wants the member's copies of other logs. */
  readonly withCopies: boolean;
}

interface CopyOptions extends SamplesQuery {
  readonly signal: AbortSignal;
  /** See {@link HistoryBuffer.receive}. */
  readonly isOnlySource?: boolean;
}

/**
 * Requests samples from the member `name`, and adds them to `buffer`. For a member without a console, it only checks
 * that the member is ready.
 *
 * @throws if the member does not respond, or its database is not open
 */
export async function copySamples(
  client: MicroclusterClient,
  name: string,
  buffer: HistoryBuffer,
  { positions, withCopies, signal, isOnlySource }: CopyOptions,
): Promise<void> {
  const after = [...positions].map(([log, slot]) => `${log}:${slot}`).join();
  const query = { after, ...(withCopies && { copies: 'true' }) };
  const began = buffer.timeline.now();
  try {
    const body = await client.request('GET', `/core/features/${SAMPLES_ROUTE}`, { query, signal });
    buffer.receive(
      name,
      batchSchema.parse(body),
      (began + buffer.timeline.now()) / 2,
      isOnlySource,
    );
  } catch (error) {
    if (!isClientError(error, 'REPLIED') || error.status !== 404) throw error;
    await client.ready({ signal });
  }
}

export function parseSamplesQuery(query: URLSearchParams): SamplesQuery {
  const items = (query.get('after') ?? '').split(',').filter((item) => item !== '');
  const positions = items.map((item): [string, number] => {
    const [, name, slot] = /^([^:]+):(\d+)$/.exec(item) ?? [];
    if (name === undefined) {
      throw new BadRequestException('The parameter after must be a list of NAME:SLOT');
    }
    return [name, Number(slot)];
  });
  return { positions: new Map(positions), withCopies: query.get('copies') === 'true' };
}
