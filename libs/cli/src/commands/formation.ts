/** `microctl formation`: the two decisions that formation leaves to an operator. */
import { confirm, type YesFlag } from '../confirm.js';
import { request } from '../connection.js';
import type { Settings } from '../settings.js';

/** Lets the removed member `name` join with the secret again. Prints nothing on success. */
export async function admit(settings: Settings, name: string): Promise<void> {
  await request(settings, 'PUT', `/core/control/formation/admissions/${encodeURIComponent(name)}`);
}

/** Makes the machine forget its promise and its former cluster. Prints nothing on success. */
export async function reset(
  settings: Settings,
  { yes: isConfirmed = false }: YesFlag,
): Promise<void> {
  await confirm(
    settings,
    'If the previous cluster still exists, the founders may then form a second one. Reset this machine?',
    isConfirmed,
    'let this machine form or join a different cluster',
  );
  await request(settings, 'DELETE', '/core/control/formation');
}
