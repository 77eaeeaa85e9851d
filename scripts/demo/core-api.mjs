/** Calls the example's extension of the Core API, before and after the cluster forms. */
/** @import { Member } from './member.mjs' */
/** @import { Reporter } from './reporter.mjs' */

const PATH = '/1.0/member';

/** @type {(reporter: Reporter, member: Member) => Promise<void>} */
export async function callBeforeInit(reporter, member) {
  reporter.command(`curl --unix-socket ${member.stateDir}/control.socket http://localhost${PATH}`);
  const result = await member.overSocket('GET', PATH);
  reporter.verify(
    `a controller with @CoreApi(), @PreInit() and @ServeUnix() already responds: ${JSON.stringify(result)}`,
    result.databaseOpen === false,
  );
}

/** @type {(reporter: Reporter, member: Member, caller: Member) => Promise<void>} */
export async function callAfterInit(reporter, member, caller) {
  const result = await member.overTls(caller, 'GET', PATH);
  reporter.verify(
    `${member.name} now also serves ${PATH} on the Core API, over mutual TLS: ${JSON.stringify(result)}`,
    result.databaseOpen === true,
  );
}
