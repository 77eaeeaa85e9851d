/** Verifies the members' copies of the database (protocol.md, "Verification"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { CopyChecker } from '../../operations/verification/copy-checker.js';
import { Verification } from '../../operations/verification/verification.js';
import { parseValue } from '../../protocol/parse-body.js';
import { verificationReplySchema, type VerificationReply } from '../../protocol/schemas.js';
import {
  CHECK_PATH,
  checkRequestSchema,
  copyCheckSchema,
  MARKER_PATH,
  markerSchema,
  VERDICT_PATH,
  verdictRequestSchema,
  type CopyCheck,
} from '../../protocol/verification.js';

@Injectable()
export class VerificationEndpoints {
  constructor(
    private readonly daemon: Daemon,
    private readonly verification: Verification,
    private readonly checker: CopyChecker,
  ) {}

  @CoreRoute('POST', '/core/1.0/database/verify', {
    scope: 'sql',
    audit: 'database.verify',
    doc: {
      summary: "Check the members' files, and compare their copies of the database",
      reply: verificationReplySchema,
    },
  })
  verify({ signal }: CoreRequest): Promise<VerificationReply> {
    return this.verification.run(anySignal(signal, this.daemon.signal));
  }

  @CoreRoute('POST', MARKER_PATH, {
    doc: { summary: 'Hash the data at the log entry that contains a marker', body: markerSchema },
  })
  expect({ body, signal }: CoreRequest): Promise<void> {
    return this.checker.expect(parseValue(markerSchema, body, 'marker').marker, signal);
  }

  @CoreRoute('POST', CHECK_PATH, {
    doc: {
      summary: "Check this member's files, and report its hash",
      body: checkRequestSchema,
      reply: copyCheckSchema,
    },
  })
  check({ body, signal }: CoreRequest): Promise<CopyCheck> {
    const request = parseValue(checkRequestSchema, body, 'check');
    return this.checker.check(request, anySignal(signal, this.daemon.signal));
  }

  @CoreRoute('POST', VERDICT_PATH, {
    doc: { summary: "Act on the verdict about this member's copy", body: verdictRequestSchema },
  })
  accept({ body }: CoreRequest): Promise<void> {
    return this.checker.accept(parseValue(verdictRequestSchema, body, 'verdict'));
  }
}
