/**
 * Forms a real cluster on this machine and demonstrates replication, failover, jobs and an upgrade: `npm run demo`.
 *
 *   --keep        leave the cluster running, and print a login link for the console and example commands
 *   --single      run one member on the embedded engine (the default on macOS)
 *   --no-setup    skip installation and build
 *
 * Exits with 0 only if every check passed. Removes its files and processes, also after a failure or Ctrl-C.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { clusterDemo } from './demo/cluster-demo.mjs';
import { createMembers } from './demo/members.mjs';
import { Reporter } from './demo/reporter.mjs';
import { singleMemberDemo } from './demo/single-member-demo.mjs';
import { setUpAndBuild } from './build.mjs';
import { optionsOf } from './options.mjs';
import { openScratch } from './scratch.mjs';
import { isMacOs } from './setup.mjs';

const reporter = new Reporter();

async function main() {
  const flags = optionsOf(import.meta.filename, {
    keep: { type: 'boolean', default: false },
    single: { type: 'boolean', default: isMacOs },
    setup: { type: 'boolean', default: true },
  });
  const log = (text) => reporter.note(text);
  const { single } = flags;
  // A cluster does not need the embedded engine, which is the slowest part of the setup.
  if (flags.setup) await setUpAndBuild({ log, embedded: single, pinned: !single });

  const { directory, keep } = openScratch('demo');
  // Node would otherwise leave a compile cache in the system's temporary folder.
  process.env.NODE_COMPILE_CACHE = join(directory, 'compiled');
  const members = await createMembers(directory, { single, withConsole: flags.keep });
  const cleanUp = async () => {
    await Promise.all(members.map((member) => member.destroy()));
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  };

  let link;
  try {
    if (single) {
      reporter.title(
        'One member on the embedded engine (a cluster needs the pinned engine, on Linux)',
      );
      await singleMemberDemo(reporter, members[0], flags);
    } else {
      reporter.title('A three-member cluster on this machine');
      await clusterDemo(reporter, members, flags);
    }
    if (flags.keep) link = await members[0].loginLink();
  } catch (error) {
    reporter.failure(error.message);
    for (const member of members) {
      reporter.note(`last lines of ${member.name}:\n${await member.log()}`);
    }
    await cleanUp();
    return 1;
  }
  if (flags.keep) {
    reporter.success(`${reporter.verified} checks passed. The cluster is still running.`);
    explainKept(members, directory, link);
    keep();
    return 0;
  }
  await cleanUp();
  reporter.success(`${reporter.verified} checks passed. All files and processes were removed.`);
  return 0;
}

function explainKept(members, directory, link) {
  for (const member of members) member.child.unref();
  const [first] = members;
  const socket = first.socketPath;
  reporter.note('');
  reporter.note('Open the console with this link. It works once, within ten minutes:');
  reporter.note(link);
  reporter.note('For a new link:');
  reporter.command(`npx microctl --state-dir ${first.stateDir} console`);
  reporter.note('Try these commands:');
  reporter.command(`npx microctl --state-dir ${first.stateDir} cluster list`);
  reporter.command(`npx microctl --state-dir ${first.stateDir} sql 'select * from items'`);
  reporter.command(`curl --unix-socket ${socket} http://localhost/1.0/items`);
  reporter.command(
    `curl --unix-socket ${socket} --json '{"name":"mine"}' http://localhost/1.0/items`,
  );
  reporter.command(`npx microctl --state-dir ${first.stateDir} jobs list`);
  reporter.command(`curl --unix-socket ${socket} --no-buffer http://localhost/1.0/documents/live`);
  reporter.command(
    `curl --unix-socket ${socket} --header 'Content-Type: text/plain' --upload-file README.md http://localhost/1.0/documents/files/`,
  );
  reporter.note('To stop it:');
  for (const { stateDir } of members)
    reporter.command(`npx microctl --state-dir ${stateDir} shutdown`);
  reporter.command(`rm -r ${directory}`);
}

try {
  process.exitCode = await main();
} catch (error) {
  reporter.failure(error.message);
  process.exitCode = 1;
}
