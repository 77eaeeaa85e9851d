/**
 * Receives the notification that a member has upgraded its schema. The listeners handle the tunnel on the same path
 * (protocol.md, "Database tunnel").
 */
import { Injectable } from '@nestjs/common';
import { UpgradeNotices } from '../../cluster/upgrade/upgrade-notices.js';
import {
  CoreRoute,
  type CoreRequest,
  EMPTY_REPLY,
  type RawReply,
} from '../../http/core-router/core-route.js';
import { checkDqliteVersion } from '../../http/listeners/tunnel.js';

@Injectable()
export class DatabaseEndpoints {
  constructor(private readonly notices: UpgradeNotices) {}

  @CoreRoute('PATCH', '/core/internal/database', {
    allowedBeforeInit: true,
    trustBeforeHandler: true,
    doc: { summary: 'Notify this member that another member has upgraded its schema', rawType: '' },
  })
  notify({ headers }: CoreRequest): RawReply {
    checkDqliteVersion(headers);
    this.notices.notify();
    return EMPTY_REPLY;
  }
}
