/** A member's side of formation in the database: it issues join tokens, and keeps removed members out. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { errorMessage } from '../../errors/causes.js';
import { statusOf } from '../../errors/error-mapping.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { generateTokenSecret } from '../../protocol/join-token.js';
import { isZeroTime } from '../../protocol/time.js';
import type { ClusterClock } from '../clock/cluster-clock.js';
import type { CoreTables, Tables } from '../records/core-tables.js';
import type { Reaper } from '../removal/reaper.js';
import { canJoinOnline } from '../upgrade/plan-upgrade.js';
import { decideRefusal, isSameName, type Roster } from './decide-admission.js';
import { releaseOf } from './local-machine.js';
import type { Admission } from './messages.js';

/** The lifetime of a token in milliseconds. It is used at once, but the leader's clock may differ from the issuer's. */
const TOKEN_LIFETIME_MS = 10 * 60_000;
/** For this many milliseconds after a token was issued, its machine is expected to join. */
const INVITATION_MS = 30_000;
/** How long a hello waits for the database, in milliseconds. Its sender waits longer. */
const READ_TIMEOUT_MS = 3_000;

export interface AdmissionsDeps {
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly reaper: Pick<Reaper, 'reportAbandoned'>;
  readonly clock: Pick<ClusterClock, 'now'>;
  /** Encodes the join token that has this secret. @throws if this member cannot have peers */
  readonly tokenFor: (secret: string) => string;
}

export class Admissions {
  constructor(private readonly deps: AdmissionsDeps) {}

  /** Decides about the machine `name`, which has proved that it knows the secret. Never rejects. */
  async request(name: string): Promise<Admission> {
    const { coreTables, reaper } = this.deps;
    try {
      // Check with a read first, because a rejected machine asks again every second, which must not cause a write.
      const roster = await coreTables.read(readRoster, { deadlineMs: READ_TIMEOUT_MS });
      // Report a join that the machine could not withdraw, for example because all machines lost power together.
      if (roster.joining.includes(name)) reaper.reportAbandoned(name);
      return (
        decideRefusal(name, roster) ??
        (await coreTables.write((tables) => this.issue(tables, name), { idempotent: true }))
      );
    } catch (error) {
      const isUnavailable = [503, 504].includes(statusOf(error));
      const reason = isUnavailable ? 'it cannot reach a leader' : errorMessage(error);
      return { kind: 'later', reason };
    }
  }

  /** The members' releases with which a machine can join during an online upgrade. Empty without a leader. */
  async joinableReleases(): Promise<string[]> {
    const state = await this.deps.coreTables
      .read(({ schemaState }) => schemaState(), { deadlineMs: READ_TIMEOUT_MS })
      .catch(() => undefined);
    if (state === undefined) return [];
    return state.members
      .map(
        ({
          schemaInternal: internal,
          schemaExternal: external,
          extensions = [],
          compatibility,
        }) => ({ versions: { internal, external }, extensions, compatibility }),
      )
      .filter((release) => canJoinOnline('', release, state))
      .map(releaseOf);
  }

  /**
   * Lets a removed member join with the secret again.
   *
   * @throws MicroclusterError 409 if `name` is a member, or was not removed
   */
  async readmit(name: string): Promise<void> {
    await this.deps.coreTables.write(async (tables) => {
      const { members, removed } = await readRoster(tables);
      if (removed.some((other) => isSameName(other, name))) {
        return tables.formation.forgetMember(name);
      }
      const reason = members.some((other) => isSameName(other, name))
        ? `"${name}" is a member; to replace its machine, first run "microctl cluster remove ${name} --force"`
        : `"${name}" needs no admission, because it is not a removed member (removed: ${removed.join(', ') || 'none'})`;
      throw new MicroclusterError('CONFLICT', { reason });
    });
  }

  private async issue(tables: Tables, name: string): Promise<Admission> {
    const refusal = decideRefusal(name, await readRoster(tables));
    if (refusal !== undefined) return refusal;
    const now = this.deps.clock.now();
    // Look for the name's only token, which another member, an earlier round or an operator may have issued.
    const issued = (await tables.tokens.list(now)).find((token) => token.name === name);
    const secret = issued?.secret ?? generateTokenSecret();
    const token = this.deps.tokenFor(secret);
    if (issued === undefined) {
      const expiresAt = new Date(now.getTime() + TOKEN_LIFETIME_MS);
      await tables.tokens.issue({ name, secret, expiresAt }, now);
    }
    return { kind: 'token', token };
  }
}

/** A name that has joined and has no row in the member table was removed, no matter by which member or command. */
export async function readRoster({ members, tokens, formation }: Tables): Promise<Roster> {
  const now = currentDate();
  const rows = await members.list();
  const known = (await formation.members()).map(({ name }) => name);
  const hasJoined = ({ name, heartbeat }: (typeof rows)[number]) =>
    !isZeroTime(heartbeat) || known.some((other) => isSameName(other, name));
  const isInvitation = ({ expiresAt }: { readonly expiresAt: Date | undefined }) => {
    const age = now.getTime() + TOKEN_LIFETIME_MS - (expiresAt?.getTime() ?? Infinity);
    return Math.abs(age) < INVITATION_MS;
  };
  return {
    members: rows.filter(hasJoined).map(({ name }) => name),
    joining: rows.filter((row) => !hasJoined(row)).map(({ name }) => name),
    invited: (await tokens.list(now)).filter(isInvitation).map(({ name }) => name),
    removed: known.filter((name) => !rows.some((row) => isSameName(row.name, name))),
  };
}
