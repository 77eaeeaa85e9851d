/** Gets a login link for the web console of the development cluster. */
import { Microcluster } from '@microcluster/nest/client';
import { anySignal } from '@microcluster/nest/timers';
import type { MemberPlan } from './plan-members.js';

const TIMEOUT_MS = 10_000;

/** @returns the link, or why there is none */
export async function consoleLink(member: MemberPlan, stop: AbortSignal): Promise<string> {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const signal = anySignal(stop, timeout);
  const daemon = new Microcluster(member.stateDir);
  try {
    const page = await fetch(member.managementAddress, { signal });
    await page.body?.cancel();
    if (page.status === 404)
      return 'import ConsoleModule.forRoot() from @microcluster/console to get one';
    const { url } = await daemon.newLoginLink('developer', ['admin'], { signal });
    return `${url} (works once, within ten minutes)`;
  } catch (error) {
    return `not available: ${timeout.aborted ? 'the request timed out' : (error as Error).message}`;
  }
}
