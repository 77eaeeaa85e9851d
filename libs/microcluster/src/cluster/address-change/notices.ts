/** What the console says while a member with the setup page cannot start. Any client can read it, so it names no other member. */

const RESERVATION = 'for example with a DHCP reservation';

export const NOTICES = {
  noIp: (name: string, ip: string): string =>
    `This machine's network interface ${name} has no IP, or only one that it had beside ${ip}. Check its cable and ` +
    `the DHCP server, or give any interface the IP ${ip} again. The machine then continues by itself.`,
  noRoute: (ip: string): string =>
    `This machine has lost the IP ${ip}, and has no route to its cluster. Check its cable and the DHCP server. ` +
    'The machine then continues by itself.',
  mayBeCopy: (ip: string): string =>
    `This machine has lost the IP ${ip}. It does not move to another one, because it may be a copy of the member. ` +
    `If it is the original or replaces it, give it the IP ${ip} again, ${RESERVATION}. ` +
    'It then starts. Otherwise, reinstall it.',
  moveDelayed: (from: string, to: string): string =>
    `This machine's IP has changed from ${from} to ${to}, and its cluster has not accepted the new one yet. ` +
    'Check that the other members are on and connected. If they are, give each machine its ' +
    `previous IP, ${RESERVATION}. The cluster then continues by itself, and you can change one IP at a time.`,
  moveRejected: (from: string, to: string): string =>
    `This machine cannot move from the IP ${from} to ${to}, because it is a copy of a member, or because another ` +
    'member runs Go Microcluster. Reinstall a copy. Otherwise, upgrade the other members, ' +
    `or give it the IP ${from} again.`,
  noQuorum: (): string =>
    'This machine cannot reach enough members of its cluster. Check that they are on and connected. If their IPs ' +
    `have changed, give each machine its previous IP, ${RESERVATION}.`,
} as const;
