/** `microctl cluster open-server` and `close-server`: change one server of one member. They print nothing on success. */
import { requestCurrent, requestOnMember, type RequestOptions } from '../connection.js';
import type { Settings } from '../settings.js';

interface TargetFlag {
  readonly target?: string;
}

export function openServer(
  settings: Settings,
  name: string,
  address: string | undefined,
  flags: TargetFlag,
): Promise<void> {
  return send(settings, 'PUT', name, flags, { body: { address } });
}

export function closeServer(settings: Settings, name: string, flags: TargetFlag): Promise<void> {
  return send(settings, 'DELETE', name, flags);
}

async function send(
  settings: Settings,
  method: 'PUT' | 'DELETE',
  name: string,
  { target }: TargetFlag,
  options?: RequestOptions,
): Promise<void> {
  const path = `/core/1.0/daemon/servers/${encodeURIComponent(name)}`;
  if (target === undefined) await requestCurrent(settings, method, path, options);
  else await requestOnMember(settings, target, method, path, options);
}
