/** Turns a cluster event into a sentence. Pure. */
import type { ClusterEvent } from '@microcluster/nest/client';
import type { Json } from '../../api/client.js';
import type { Tone } from '../../components/badge.js';
import { count } from '../../format.js';

/** An event as JSON has it, with times as text. */
export type EventJson = Json<ClusterEvent>;

export function describeEvent(event: EventJson): readonly [Tone, string] {
  const { member, type } = event;
  switch (event.type) {
    case 'member-joined':
      return ['good', `${member} joined the cluster at ${event.address}`];
    case 'member-left':
      return ['warning', `${member} was removed from the cluster`];
    case 'member-offline':
      return ['critical', `${member} stopped responding`];
    case 'member-online':
      return ['good', `${member} is online again`];
    case 'address-changed':
      return ['info', `${member} moved from ${event.from} to ${event.to}`];
    case 'role-changed':
      return ['info', `${member} changed its role from ${event.from} to ${event.to}`];
    case 'leader-changed':
      return event.to === null
        ? ['critical', 'This member lost contact with the leader']
        : ['info', `${event.to} became the leader`];
    case 'schema-upgraded':
      return [
        'info',
        `${member} was upgraded to a release with ${count(event.to.external, 'migration')}`,
      ];
    case 'certificate-updated':
      return ['info', `${member} presents a new ${event.certificate} certificate`];
    case 'database-repaired':
    case 'backup-failed':
      return ['warning', event.message];
    case 'backup-recovered':
      return ['good', event.message];
    case 'feature':
      return ['neutral', event.message];
    default:
      // Show an unknown type as it is, because a member with a newer release may report it.
      return ['neutral', `${member}: ${type}`];
  }
}
