/** `microctl virtual-address set` and `clear`: change the address of the whole cluster. */
import {
  clusterVirtualAddressSchema,
  VIRTUAL_ADDRESS_PATH,
} from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { confirm, type YesFlag } from '../confirm.js';
import { parseResponse, requestCurrent } from '../connection.js';
import type { Settings } from '../settings.js';

export async function setVirtualAddress(
  settings: Settings,
  address: string,
  { yes = false }: YesFlag,
): Promise<void> {
  const question = `If another device uses ${visible(address)}, both become unreachable at times. Is the address unused?`;
  await confirm(settings, question, yes, 'set the virtual address');
  const response = await requestCurrent(settings, 'PUT', VIRTUAL_ADDRESS_PATH, {
    body: { address },
  });
  const set = parseResponse(clusterVirtualAddressSchema, 'the virtual address', response);
  settings.terminal.out(`The cluster's virtual address is now ${visible(String(set.address))}\n`);
}

export async function clearVirtualAddress(
  settings: Settings,
  { yes = false }: YesFlag,
): Promise<void> {
  const question = 'Clients will no longer reach the cluster at its virtual address. Clear it?';
  await confirm(settings, question, yes, 'clear the virtual address');
  await requestCurrent(settings, 'DELETE', VIRTUAL_ADDRESS_PATH);
  settings.terminal.out(
    "Cleared the cluster's virtual address. A machine with MICROCLUSTER_VIRTUAL_ADDRESS keeps its own.\n",
  );
}
