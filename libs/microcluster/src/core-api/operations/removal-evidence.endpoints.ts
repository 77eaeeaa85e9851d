/** Tells a rejected member whether the cluster has removed it (protocol.md, "Restart"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Injectable } from '@nestjs/common';
import { KeyProofs } from '../../cluster/certificates/key-proofs.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import {
  REMOVAL_EVIDENCE_PATH,
  removalEvidenceSchema,
  type RemovalEvidence,
} from '../../cluster/start/removal-evidence.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { DATABASE_TIMEOUT_MS } from '../../operations/doctor/report-builder.js';
import { SingleFlight } from '../../async/single-flight.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { readLostMembers } from '../../state/lost-members.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';

@Injectable()
export class RemovalEvidenceEndpoints {
  /** Requests share a read, so that untrusted clients cost the leader one query at a time. */
  private readonly tables = new SingleFlight(() => this.readTables());

  constructor(
    private readonly state: StateDirectory,
    private readonly trust: TrustStore,
    private readonly coreTables: CoreTables,
    private readonly proofs: KeyProofs,
  ) {}

  /** The response does not depend on the certificate's dates, or on this member's clock. */
  @CoreRoute('GET', REMOVAL_EVIDENCE_PATH, {
    allowedBeforeInit: true,
    allowUntrusted: true,
    doc: {
      summary: "Tell whether the cluster no longer has the client's certificate",
      query: { key: "The ID of the client's cluster key, to request key proofs." },
      reply: removalEvidenceSchema,
    },
  })
  async evidence({ context, query, socket, signal }: CoreRequest): Promise<RemovalEvidence> {
    if (context.peerCertificate === undefined) return { removed: false };
    const client = fingerprintOf(context.peerCertificate);
    if (this.trust.byFingerprint(client) !== undefined) return { removed: false };
    // A lost member must keep its state, because it may have writes that the recovered cluster lacks.
    const lost = await readLostMembers(this.state.path);
    if (lost.some(({ fingerprint }) => fingerprint === client)) return { removed: false };
    const { members = [], removedKeys = [] } = (await this.tables.result(signal)) ?? {};
    // Do not trust an empty table, which no removal causes.
    if (members.length === 0) {
      throw new MicroclusterError('UNAVAILABLE', { reason: 'The member table cannot be read' });
    }
    if (members.includes(client)) return { removed: false };
    // Require a record of the removal, because a rebuilt cluster may have the member keys of the client's cluster.
    if (!removedKeys.includes(query.get('key') ?? '')) return { removed: true };
    return { removed: true, proofs: await this.proofs.sign(socket) };
  }

  /** The members' fingerprints, and the IDs of the cluster keys that removed members have held. */
  private readTables(): Promise<{ members: string[]; removedKeys: string[] }> {
    return this.coreTables.read(
      async ({ members, exposedKeys }) => ({
        members: (await members.list()).map(({ certificate }) => fingerprintOf(certificate)),
        removedKeys: (await exposedKeys.list()).flatMap(({ key, how }) =>
          how === 'table' ? [] : key,
        ),
      }),
      { signal: timeLimit(DATABASE_TIMEOUT_MS) },
    );
  }
}
