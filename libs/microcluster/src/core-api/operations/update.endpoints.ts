/** Updates from a signed file (protocol.md, "Updates"). Go Microcluster has no such endpoints. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { Injectable } from '@nestjs/common';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CORE_LISTENER, UNIX_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, RawReply, type CoreRequest } from '../../http/core-router/core-route.js';
import { LocalInstaller } from '../../operations/update/local-installer.js';
import {
  MEMBER_UPDATE_FILE_PATH,
  UpdateFollower,
} from '../../operations/update/update-follower.js';
import {
  MEMBER_UPDATE_PATH,
  updateReportSchema,
  UpdateSurvey,
  type UpdateReport,
} from '../../operations/update/update-survey.js';
import { Updates } from '../../operations/update/updates.js';
import { parseForm } from '../../protocol/parse-body.js';
import {
  UPDATE_CANCEL_PATH,
  UPDATE_FILE_PATH,
  UPDATE_PATH,
  UPDATE_START_PATH,
  updateChoiceSchema,
  updateStatusSchema,
  type UpdateStatus,
} from '../../protocol/updates.js';

const BINARY = 'application/octet-stream';
const FOR_ADMINISTRATORS = {
  scope: 'daemon:update',
  listeners: [UNIX_LISTENER],
  allowedWhileWaiting: true,
};

@Injectable()
export class UpdateEndpoints {
  constructor(
    private readonly updates: Updates,
    private readonly survey: UpdateSurvey,
    private readonly installer: LocalInstaller,
    private readonly follower: UpdateFollower,
  ) {}

  @CoreRoute('GET', UPDATE_PATH, {
    ...FOR_ADMINISTRATORS,
    doc: {
      summary: "Show the members' versions, the plan of an uploaded update, and the last rollout",
      reply: updateStatusSchema,
    },
  })
  status({ signal }: CoreRequest): Promise<UpdateStatus> {
    return this.updates.status(signal);
  }

  @CoreRoute('POST', UPDATE_FILE_PATH, {
    ...FOR_ADMINISTRATORS,
    audit: 'update.upload',
    streamsBody: true,
    doc: {
      summary: 'Verify the update file in the request body, and plan its installation',
      reply: updateStatusSchema,
    },
  })
  async upload(request: CoreRequest): Promise<UpdateStatus> {
    request.audit({ target: await this.updates.upload(request) });
    return this.status(request);
  }

  @CoreRoute('POST', UPDATE_START_PATH, {
    ...FOR_ADMINISTRATORS,
    audit: 'update.start',
    doc: {
      summary: 'Start the planned update',
      body: updateChoiceSchema,
      reply: updateStatusSchema,
    },
  })
  async start(request: CoreRequest): Promise<UpdateStatus> {
    const { id } = parseForm(updateChoiceSchema, request.body, 'request');
    request.audit({ target: await this.updates.start(id, request.actor.name, request.signal) });
    return this.status(request);
  }

  @CoreRoute('POST', UPDATE_CANCEL_PATH, {
    ...FOR_ADMINISTRATORS,
    audit: 'update.cancel',
    doc: {
      summary: 'Discard the planned update, or roll back the running one',
      body: updateChoiceSchema,
      reply: updateStatusSchema,
    },
  })
  async cancel(request: CoreRequest): Promise<UpdateStatus> {
    const { id } = parseForm(updateChoiceSchema, request.body, 'request');
    request.audit({ target: await this.updates.cancel(id, request.actor.name, request.signal) });
    return this.status(request);
  }

  @CoreRoute('GET', MEMBER_UPDATE_PATH, {
    listeners: [CORE_LISTENER],
    allowedBeforeInit: true,
    doc: {
      summary: "Report this member's version and its installer's progress",
      reply: updateReportSchema,
    },
  })
  report(): Promise<UpdateReport> {
    this.follower.wake();
    return this.survey.report();
  }

  @CoreRoute('GET', MEMBER_UPDATE_FILE_PATH, {
    listeners: [CORE_LISTENER],
    allowedWhileWaiting: true,
    doc: { summary: 'Send another member the uploaded update file', rawType: BINARY },
  })
  async send(): Promise<RawReply> {
    const { file } = this.installer;
    const { size } = await stat(file).catch((cause: unknown) => {
      if (!isSystemError(cause, 'ENOENT')) throw cause;
      throw new MicroclusterError('RECORD_NOT_FOUND', { what: 'Update file' });
    });
    const headers = { 'Content-Type': BINARY, 'Content-Length': String(size) };
    return new RawReply(200, createReadStream(file), headers);
  }
}
