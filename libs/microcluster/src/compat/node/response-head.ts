/** Reads the headers of a response. `getHeader()` does not return those that were passed only to `writeHead()`. */
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { requireApi } from '../require-api.js';

/** The serialized status line and headers, or `undefined` if they have not been written yet. */
export function responseHeadOf(response: ServerResponse): string | undefined {
  const head: unknown = Reflect.get(response, '_header');
  return typeof head === 'string' ? head : undefined;
}

/** @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if Node stores the serialized headers elsewhere */
export function checkResponseHead(): void {
  const response = new ServerResponse(new IncomingMessage(new Socket()));
  // Send no Date header, for which Node would start a timer.
  response.sendDate = false;
  response.writeHead(200, { Probe: 'value' });
  const isStored = responseHeadOf(response)?.includes('\r\nProbe: value\r\n') === true;
  requireApi(isStored, 'Node.js', 'ServerResponse._header');
}
