/**
 * Orders whole removals on the leader, including their hooks.
 *
 * Ordinary removals run one at a time, because a `preRemove` hook decides from the members that remain. A forced removal
 * is how an operator gets rid of a dead or stuck member, so it waits for no other member's removal, and cancels an
 * ordinary removal of its own member.
 */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { SerialQueue } from '../../async/serial-queue.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';

interface Entry {
  /** Only an ordinary removal can be canceled. */
  readonly canceled: AbortController | undefined;
  readonly ended: Promise<unknown>;
}

export class RemovalQueue {
  private readonly ordinary = new SerialQueue();
  private readonly byMember = new Map<string, Entry>();

  /**
   * @param request its signal aborts the wait
   * @param removal receives a signal that aborts with that of the request, or when the removal is canceled
   */
  async run<T>(
    request: { readonly name: string; readonly force: boolean; readonly signal: AbortSignal },
    removal: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { name, force } = request;
    for (let earlier = this.byMember.get(name); earlier; earlier = this.byMember.get(name)) {
      const reason = `The removal was canceled, because "${name}" is being removed by force`;
      if (force) earlier.canceled?.abort(new MicroclusterError('CONFLICT', { reason }));
      await untilAbort(earlier.ended, request.signal);
      request.signal.throwIfAborted();
    }
    const canceled = force ? undefined : new AbortController();
    const signal = anySignal(request.signal, canceled?.signal);
    const result = (
      force ? removal(signal) : this.ordinary.run(() => removal(signal), signal)
    ).finally(() => this.byMember.delete(name));
    this.byMember.set(name, { canceled, ended: Promise.allSettled([result]) });
    return result;
  }
}
