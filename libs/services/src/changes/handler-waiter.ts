/** Asks all members when their `@OnChange()` methods have run for a position of the log. See DESIGN.md. */
import { randomUUID } from 'node:crypto';
import { ClusterBus, ClusterState } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { ServiceRuntime } from '../common/service-runtime.js';
import { pause, withTimeout } from '../common/signals.js';
import { ChangeHandlers, type HandlerError } from './change-handlers.js';
import type { Position } from './change-log.js';

/** Where the `@OnChange()` methods stand on each member. The lists have the names of members, but no witnesses. */
export interface HandlerResults {
  /** Their methods have succeeded, or they have none for these entities. */
  readonly applied: string[];
  /** One entry for each method that has thrown or exceeded its `timeoutMs`. The member retries it. */
  readonly failed: { readonly member: string; readonly handler: string; readonly error: string }[];
  /** They have not finished, or not responded, in time. */
  readonly timedOut: string[];
  /** They are unreachable, or their database is closed. They apply the changes when they return. */
  readonly offline: string[];
}

const REQUEST = 'services.changes-wait';
const RESPONSE = 'services.changes-applied';
/** A member waits this long for its methods. The caller then asks again, which also replaces a lost message. */
const REQUEST_INTERVAL_MS = 1_000;
const REACHABILITY_POLL_MS = 100;

interface Request {
  readonly id: string;
  readonly sources: readonly string[];
  readonly position: Position;
}

type Outcome = readonly HandlerError[] | 'offline';

@Injectable()
export class HandlerWaiter {
  /** The listeners for responses, by the id of their request. */
  private readonly waits = new Map<string, (member: string, outcome: Outcome) => void>();

  constructor(
    private readonly bus: ClusterBus,
    private readonly cluster: ClusterState,
    private readonly handlers: ChangeHandlers,
    private readonly runtime: ServiceRuntime,
  ) {
    bus.on<Request>(REQUEST, (request, { from }) => this.respond(request, from));
    bus.on<{ id: string; outcome: Outcome }>(RESPONSE, ({ id, outcome }, { from }) =>
      this.waits.get(id)?.(from, outcome),
    );
  }

  /** Resolves when every member other than `witnesses` has an outcome, or with the outcomes so far when `deadline` aborts. */
  async wait(
    sources: readonly string[],
    position: Position,
    witnesses: readonly string[],
    deadline: AbortSignal,
  ): Promise<HandlerResults> {
    const request: Request = { id: randomUUID(), sources, position };
    const members = this.cluster.trustedMembers
      .map(({ name }) => name)
      .filter((name) => !witnesses.includes(name))
      .toSorted();
    const pending = new Set(members);
    const outcomes = new Map<string, Outcome>();
    const done = new AbortController();
    const settle = (member: string, outcome: Outcome): void => {
      if (pending.delete(member)) outcomes.set(member, outcome);
      if (pending.size === 0) done.abort(null);
    };
    this.waits.set(request.id, settle);
    try {
      for (let askedAt = -Infinity; pending.size > 0 && !deadline.aborted;) {
        if (performance.now() - askedAt >= REQUEST_INTERVAL_MS) {
          askedAt = performance.now();
          for (const member of pending) this.bus.emit(REQUEST, request, { to: { member } });
        }
        for (const member of this.bus.unreachableMembers) settle(member, 'offline');
        await pause(REACHABILITY_POLL_MS, done.signal, deadline);
      }
    } finally {
      this.waits.delete(request.id);
    }
    return resultsOf(members, outcomes);
  }

  private async respond({ id, sources, position }: Request, member: string): Promise<void> {
    const { session } = this.runtime;
    const outcome: Outcome | undefined = session
      ? await withTimeout(REQUEST_INTERVAL_MS, [session.stopping], (signal) =>
          this.handlers.waitFor(sources, position, signal),
        )
      : 'offline';
    if (outcome !== undefined) this.bus.emit(RESPONSE, { id, outcome }, { to: { member } });
  }
}

function resultsOf(
  members: readonly string[],
  outcomes: ReadonlyMap<string, Outcome>,
): HandlerResults {
  const results: HandlerResults = { applied: [], failed: [], timedOut: [], offline: [] };
  for (const member of members) {
    const outcome = outcomes.get(member);
    if (outcome === undefined) results.timedOut.push(member);
    else if (outcome === 'offline') results.offline.push(member);
    else if (outcome.length === 0) results.applied.push(member);
    else results.failed.push(...outcome.map((error) => ({ member, ...error })));
  }
  return results;
}
