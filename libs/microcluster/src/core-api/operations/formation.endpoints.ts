/** The exchange between machines that form a cluster, and the operator's commands (protocol.md, "Formation"). */
import { TLSSocket } from 'node:tls';
import { Inject, Injectable } from '@nestjs/common';
import { readRoster } from '../../cluster/formation/admissions.js';
import { FORMATION } from '../../cluster/formation/formation-status.js';
import type { Formation } from '../../cluster/formation/formation.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CORE_LISTENER, FORMATION_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import {
  channelBindingOf,
  FORMATION_PATH,
  MAX_FORMATION_BYTES,
  sealedSchema,
  type AdmissionsReply,
} from '../../protocol/formation.js';
import { parseMemberName } from '../../protocol/member-name.js';
import { parseValue } from '../../protocol/parse-body.js';

@Injectable()
export class FormationEndpoints {
  constructor(
    @Inject(FORMATION) private readonly formation: Formation | null,
    private readonly coreTables: CoreTables,
  ) {}

  /** The shared secret authenticates the caller, whose certificate is unknown. */
  @CoreRoute('POST', FORMATION_PATH, {
    listeners: [FORMATION_LISTENER, CORE_LISTENER],
    allowedBeforeInit: true,
    allowUntrusted: true,
    maxBodyBytes: MAX_FORMATION_BYTES,
    doc: {
      summary: 'Exchange formation messages, sealed with the shared secret',
      body: sealedSchema,
      reply: sealedSchema,
    },
  })
  async exchange({ body, socket, signal }: CoreRequest) {
    if (this.formation === null || !(socket instanceof TLSSocket)) {
      throw new MicroclusterError('NOT_FOUND', {});
    }
    const { sealed } = parseValue(sealedSchema, body, 'formation request');
    return { sealed: [await this.formation.answer(sealed, channelBindingOf(socket), signal)] };
  }

  @CoreRoute('GET', '/core/control/formation/admissions', {
    scope: 'members',
    doc: {
      summary: 'List the removed members that need an admission to join with the shared secret',
    },
  })
  async admissions({ signal }: CoreRequest): Promise<AdmissionsReply> {
    if (this.formation === null) return { removed: [] };
    const { removed } = await this.coreTables.read(readRoster, { signal });
    return { removed };
  }

  @CoreRoute('PUT', '/core/control/formation/admissions/{name}', {
    scope: 'members',
    audit: 'formation.admit',
    doc: { summary: 'Let a removed member join with the shared secret again' },
  })
  async admit({ params }: CoreRequest): Promise<void> {
    await this.required().readmit(parseMemberName(params['name'] ?? ''));
  }

  @CoreRoute('DELETE', '/core/control/formation', {
    scope: 'members',
    audit: 'formation.reset',
    allowedBeforeInit: true,
    doc: { summary: 'Make this machine forget its promise and its former cluster' },
  })
  async reset(): Promise<void> {
    await this.required().reset();
  }

  private required(): Formation {
    if (this.formation !== null) return this.formation;
    const reason = 'This daemon has no list of founders; run the command on a machine that has one';
    throw new MicroclusterError('CONFLICT', { reason });
  }
}
