/** Answers the hello of another machine (protocol.md, "Formation"). */
import { sleep } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Seal } from '../../protocol/formation.js';
import { parseValue } from '../../protocol/parse-body.js';
import type { ParsedFormation } from '../../settings/formation-settings.js';
import type { Admissions } from './admissions.js';
import { decidePromise, isApplicant } from './decide-formation.js';
import type { LocalMachine } from './local-machine.js';
import { helloSchema, type Answer, type Hello } from './messages.js';

/** The delay of a rejection in milliseconds. It limits the rate of attempts without locking any machine out. */
const REJECTION_DELAY_MS = 200;

export interface AnswerDeps {
  readonly settings: Pick<ParsedFormation, 'founders'>;
  readonly machine: Pick<LocalMachine, 'secrets' | 'self' | 'update'>;
  readonly admissions: Pick<Admissions, 'request' | 'joinableReleases'>;
}

/**
 * Returns the sealed answer. Until a hello is authenticated, nothing is parsed, stored, logged or queried.
 *
 * @param binding the channel binding of the request's TLS connection
 * @throws MicroclusterError 403 unless one of the sealed hellos opens with one of this machine's secrets
 */
export async function answerSealedHello(
  deps: AnswerDeps,
  sealed: readonly string[],
  binding: Buffer,
  signal: AbortSignal,
): Promise<string> {
  for (const secret of deps.machine.secrets) {
    const seal = new Seal(secret, binding, 'hello');
    const message = sealed.map((text) => seal.open(text)).find((opened) => opened !== undefined);
    if (message === undefined) continue;
    const answer = await answerHello(deps, parseValue(helloSchema, message, 'hello'));
    return new Seal(secret, binding, 'answer').close(answer);
  }
  await sleep(REJECTION_DELAY_MS, { signal }).catch(() => undefined);
  throw new MicroclusterError('NOT_AUTHORIZED', {});
}

async function answerHello(
  { settings, machine, admissions }: AnswerDeps,
  hello: Hello,
): Promise<Answer> {
  // The decision is made inside the update, so that two concurrent proposals cannot both get the promise.
  await machine.update((record) =>
    decidePromise(machine.self, settings.founders, hello)
      ? { ...record, promisedTo: hello.machine }
      : record,
  );
  const { self } = machine;
  const isMixed = self.standing.kind === 'member' && hello.release !== self.release;
  const others = isMixed ? await admissions.joinableReleases() : [];
  if (!isApplicant(self, hello, others)) return self;
  return { ...self, admission: await admissions.request(hello.name) };
}
