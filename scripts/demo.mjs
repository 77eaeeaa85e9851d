/**
 * Forms a real cluster on this machine and demonstrates replication and failover: `npm run demo`.
 *
 *   --keep        leave the cluster running, and print example commands
 *   --single      run one member on the embedded engine (the default if libdqlite is missing)
 *   --no-setup    skip installation and build
 *
 * Exits with 0 only if every check passed. Removes its files and processes, also after a failure or Ctrl-C.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { clusterStory } from './demo/cluster-story.mjs';
import { Member } from './demo/member.mjs';
import { Narrator } from './demo/narrator.mjs';
import { freeAddresses } from './demo/ports.mjs';
import { singleStory } from './demo/single-story.mjs';
import { build } from './build.mjs';
import { optionsOf } from './options.mjs';
import { openScratch } from './scratch.mjs';
import { hasDqlite, root, setUp } from './setup.mjs';

const HEARTBEAT = '1s';

const tell = new Narrator();

async function main() {
  const flags = optionsOf(import.meta.filename, {
    keep: { type: 'boolean', default: false },
    single: { type: 'boolean', default: false },
    setup: { type: 'boolean', default: true },
  });
  const log = (text) => tell.note(text);
  // A cluster does not need the embedded engine, which is the slowest part of the setup.
  if (flags.setup) await setUp({ log, embedded: flags.single });
  const single = flags.single || !(await hasDqlite());
  if (flags.setup) {
    if (single && !flags.single) await setUp({ log });
    await build({ log });
  }

  const { directory, keep } = openScratch('demo');
  // Node 22 and later would otherwise leave a compile cache in the system's temporary folder.
  process.env.NODE_COMPILE_CACHE = join(directory, 'compiled');
  const members = await createMembers(directory, single);
  const cleanUp = async () => {
    for (const member of members) member.destroy();
    await Promise.all(members.map((member) => member.waitUntilGone()));
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  };

  try {
    if (single) {
      tell.title(
        'One member on the embedded engine (three need the pinned engine: npm run engine)',
      );
      await singleStory(tell, members[0], flags);
    } else {
      tell.title('A three-member cluster on this machine');
      await clusterStory(tell, members, flags);
    }
  } catch (error) {
    tell.failure(error.message);
    for (const member of members) tell.note(`last lines of ${member.name}:\n${member.log()}`);
    await cleanUp();
    return 1;
  }
  if (flags.keep) {
    tell.success(`${tell.verified} checks passed. The cluster is still running.`);
    explainKept(members, directory);
    keep();
    return 0;
  }
  await cleanUp();
  tell.success(`${tell.verified} checks passed. All files and processes were removed.`);
  return 0;
}

async function createMembers(directory, single) {
  const addresses = await freeAddresses(single ? 1 : 3);
  return addresses.map((address, at) => {
    const name = `c${at + 1}`;
    return new Member({
      name,
      address,
      root,
      stateDir: join(directory, name),
      logFile: join(directory, `${name}.log`),
      arguments: ['--heartbeat', HEARTBEAT],
      env: { ...process.env, MICROCLUSTER_ENGINE: single ? 'sqlite' : 'dqlite', NO_COLOR: '1' },
    });
  });
}

function explainKept(members, directory) {
  for (const member of members) member.leaveRunning();
  const [first] = members;
  const socket = join(first.stateDir, 'control.socket');
  tell.note('');
  tell.note('Try these commands:');
  tell.command(`npx microctl --state-dir ${first.stateDir} cluster list`);
  tell.command(`npx microctl --state-dir ${first.stateDir} sql 'select * from items'`);
  tell.command(`curl --unix-socket ${socket} http://localhost/1.0/items`);
  tell.command(`curl --unix-socket ${socket} --json '{"name":"mine"}' http://localhost/1.0/items`);
  tell.note('To stop it:');
  for (const { stateDir } of members) tell.command(`npx microctl --state-dir ${stateDir} shutdown`);
  tell.command(`rm -r ${directory}`);
}

try {
  process.exitCode = await main();
} catch (error) {
  tell.failure(error.message);
  process.exitCode = 1;
}
