/** Resolves the host names of members with the system's resolver. */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { anySignal } from '../any-signal.js';
import { isSystemError } from '../errors/thrown.js';
import { timeLimit } from '../time-limit.js';
import { untilAbort } from '../until-abort.js';

/** How long callers wait for a lookup if its name has an earlier answer. It must be shorter than a probe's timeout. */
const SLOW_LOOKUP_MS = 500;
/** Limits the memory of a client that is given arbitrary names. A cluster has fewer members. */
const MAX_ANSWERS = 1_024;

interface Lookup {
  readonly answer: Promise<readonly string[]>;
  readonly isSlow: AbortSignal;
}

/**
 * A lookup occupies a thread of libuv's pool, and cannot be canceled. libuv gives lookups at most half of the pool, so
 * file operations continue. Concurrent callers share one lookup per name, so retries cannot queue up behind it.
 */
export class Resolver {
  readonly #lookUp: (host: string) => Promise<readonly string[]>;
  readonly #running = new Map<string, Lookup>();
  readonly #answers = new Map<string, readonly string[]>();

  constructor(lookUp: (host: string) => Promise<readonly string[]> = lookUpInSystem) {
    this.#lookUp = lookUp;
  }

  /**
   * Returns the current IPs of a host name, or its previous IPs while the resolver is slow or unavailable. An IP
   * resolves to itself.
   *
   * @throws the resolver's error, such as `ENOTFOUND`, or the reason of `signal`
   */
  async resolve(host: string, signal: AbortSignal): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    const { answer, isSlow } = this.#running.get(host) ?? this.#start(host);
    const previous = this.#answers.get(host);
    const limit = previous === undefined ? signal : anySignal(signal, isSlow);
    if (await untilAbort(answer, limit)) return answer;
    if (previous === undefined || signal.aborted) throw signal.reason;
    return previous;
  }

  #start(host: string): Lookup {
    const answer = this.#refresh(host).finally(() => this.#running.delete(host));
    const running = { answer, isSlow: timeLimit(SLOW_LOOKUP_MS) };
    this.#running.set(host, running);
    return running;
  }

  /** Stores the answer even if all callers have timed out, so that their next attempt succeeds. */
  async #refresh(host: string): Promise<readonly string[]> {
    try {
      const ips = await this.#lookUp(host);
      if (this.#answers.size >= MAX_ANSWERS) this.#answers.clear();
      this.#answers.set(host, ips);
      return ips;
    } catch (error) {
      const previous = this.#answers.get(host);
      if (previous !== undefined && isSystemError(error, 'EAI_AGAIN')) return previous;
      this.#answers.delete(host);
      throw error;
    }
  }
}

/** The resolver of this process. */
export const resolver: Resolver = new Resolver();

/** Unlike `dns.resolve`, this also finds the names in `/etc/hosts` and those of multicast DNS. */
async function lookUpInSystem(host: string): Promise<readonly string[]> {
  const answers = await lookup(host, { all: true, verbatim: true });
  return [...new Set(answers.map(({ address }) => address))];
}
