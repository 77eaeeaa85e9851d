/** Decides which requests on a cluster listener are upgrades. */
import { overrideUpgrade } from '../../compat/node/http-server.js';
import { RoutedRequest } from './request-observer.js';
import { requestTarget } from './request-target.js';
import { isTunnelRequest } from './tunnel.js';

/**
 * Node treats a request as an upgrade only if it has `Connection: Upgrade`, which Go members do not send
 * (protocol.md, "Database tunnel"). Here the database tunnel is an upgrade with or without that header. WebSocket and
 * CONNECT requests are upgrades too. No other request is an upgrade, so a client that offers `h2c` gets an ordinary
 * response.
 */
export class UpgradableRequest extends RoutedRequest {
  parsedAsUpgrade = false;
}

overrideUpgrade(UpgradableRequest, (request, parsedAsUpgrade) => {
  if (request.method === 'CONNECT') return true;
  if (request.method === 'POST' && isTunnelRequest(request, requestTarget(request))) return true;
  return parsedAsUpgrade && request.headers.upgrade?.toLowerCase() === 'websocket';
});
