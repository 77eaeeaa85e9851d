/**
 * `GET /core/1.0/metrics`, in the Prometheus text format without an envelope. Go Microcluster has no such endpoint.
 */
import { CORE_LISTENER, UNIX_LISTENER } from '../../http/access/listener-names.js';
import {
  defineCoreRoute,
  type CoreRouteDefinition,
  RawReply,
} from '../../http/core-router/core-route.js';
import type { Metrics } from '../../operations/metrics/metrics.js';

/** Path of the metrics in the Core API. */
export const METRICS_PATH = '/core/1.0/metrics';

/**
 * The route is always served on the control socket, and to trusted clients on the Core API listener if
 * `metrics.coreApi` is set. It also responds before initialization and during shutdown.
 */
export function metricsRoute(
  metrics: Metrics,
  options: { readonly coreApi: boolean },
): CoreRouteDefinition {
  const listeners = options.coreApi ? [UNIX_LISTENER, CORE_LISTENER] : [UNIX_LISTENER];
  const rule = {
    listeners,
    scope: 'status',
    allowedBeforeInit: true,
    allowedDuringShutdown: true,
    doc: { summary: 'Show the metrics of this member', rawType: 'text/plain' },
  };
  return defineCoreRoute(
    'GET',
    METRICS_PATH,
    rule,
    async () => new RawReply(200, await metrics.text(), { 'Content-Type': metrics.contentType }),
  );
}
