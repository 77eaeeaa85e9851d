/** Measures an idle member of a generated project, bundled and copied, compared with a bundle of plain Nest, Fastify and TypeORM. */
import { mkdir, mkdtemp, readFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { rolldown } from 'rolldown';
import { renderTemplate } from '../../libs/create/dist/template.js';
import { runOrThrow } from '../../libs/engine/support/run.mjs';
import { Member } from '../demo/member.mjs';
import { freeAddresses } from '../demo/ports.mjs';
import { processesOf } from '../demo/process-group.mjs';
import { root } from '../setup.mjs';
import { cpuMicrosOf, startCounting, wakeUpsOf } from './cpu-time.mjs';
import { formCluster } from './daemon-cluster.mjs';
import { memoryOf } from './memory.mjs';
import { startChild } from './remote-calls.mjs';
import { median } from './rounds.mjs';

const NAME = 'notes';
const FLOOR = 'plain Nest';
/** The wait and the measurement each last this many durations. V8 compiles and collects for a minute after a start. */
const IDLE_FACTOR = 30;

class BundledMember extends Member {
  spawn(env) {
    return this.launch([process.execPath, this.options.program], { ...this.options.env, ...env });
  }
}

/**
 * @param {string} directory a folder that has no node_modules above it
 * @param {{rounds: number, durationMs: number, log: (text: string) => void}} options
 * @returns {Promise<import('./report.mjs').Comparison[]>}
 */
export async function measureFootprint(directory, { rounds, durationMs, log }) {
  log('packaging a generated project');
  const floor = await bundleFloor(directory);
  const results = [];
  for (const [form, member] of Object.entries(await packageProject(directory))) {
    const programs = { member, floor };
    const starts = await measureStarts(directory, programs, rounds);
    log(`${form}: waiting for ${(2 * IDLE_FACTOR * durationMs) / 1000} s`);
    const idle = await measureIdle(directory, programs, IDLE_FACTOR * durationMs);
    results.push(...[...starts, ...idle].map((it) => ({ ...it, name: `${form}: ${it.name}` })));
  }
  return results;
}

/** @returns {Promise<{bundled: string, copied: string}>} the daemon's file in each form */
async function packageProject(directory) {
  const project = join(directory, 'project');
  for (const { path, text } of await renderTemplate(join(root, 'libs/create/template'), NAME)) {
    await mkdir(dirname(join(project, path)), { recursive: true });
    await writeFile(join(project, path), text);
  }
  await symlink(join(root, 'node_modules'), join(project, 'node_modules'));
  const node = (...args) => runOrThrow(process.execPath, args, { cwd: project });
  await node('node_modules/@typescript/native/bin/tsc', '-p', 'tsconfig.build.json', '--noCheck');
  // As on an appliance, a bundle must find no node_modules above it.
  const bundle = (form) =>
    node(join(root, 'libs/tools/dist/main.js'), 'bundle', '--no-build', '--out', `../${form}`);
  await bundle('bundled');
  const file = join(project, 'package.json');
  const manifest = JSON.parse(await readFile(file, 'utf8'));
  await writeFile(file, JSON.stringify({ ...manifest, microcluster: { external: ['zod'] } }));
  await bundle('copied');
  return {
    bundled: join(directory, 'bundled/lib', NAME),
    copied: join(directory, 'copied/dist/main.js'),
  };
}

async function bundleFloor(directory) {
  const input = join(import.meta.dirname, 'plain-application.mjs');
  const build = await rolldown({ input, platform: 'node', onLog() {} });
  const dir = join(directory, 'floor');
  await build.write({
    dir,
    entryFileNames: 'main.mjs',
    chunkFileNames: '[hash].mjs',
    keepNames: true,
    strictExecutionOrder: true,
  });
  await build.close();
  return pathToFileURL(join(dir, 'main.mjs'));
}

async function createMember(directory, program, name) {
  const folder = await mkdtemp(join(directory, 'idle-'));
  const [address, web] = await freeAddresses(2);
  const stateDir = join(folder, name);
  const env = { ...process.env, STATE_DIR: stateDir, HTTP_ADDRESS: web };
  const logFile = join(folder, 'log');
  return new BundledMember({ name, address, root, stateDir, logFile, env, program });
}

async function measureStarts(directory, programs, rounds) {
  const startMember = async (env) => {
    const member = await createMember(directory, programs.member, 'm1');
    try {
      await member.start(env);
      return cpuMicrosOf(member.pid) / 1000;
    } finally {
      // Node writes its compile cache when it exits.
      await member.stop();
    }
  };
  const startFloor = async () => {
    const { pid, started, close } = startChild(programs.floor, { entities: 0 }, {});
    return started.then(() => cpuMicrosOf(pid) / 1000).finally(close);
  };
  const cache = { NODE_COMPILE_CACHE: join(directory, 'compile-cache') };
  await startMember(cache);
  const samples = [];
  for (let round = 0; round < rounds; round += 1) {
    samples.push([await startFloor(), await startMember(), await startMember(cache)]);
  }
  const [baseline, ...values] = [0, 1, 2].map((at) => median(samples.map((sample) => sample[at])));
  return ['start', 'start with NODE_COMPILE_CACHE'].map((name, at) => ({
    name,
    unit: 'ms of CPU time',
    value: values[at],
    baseline,
    comparedWith: FLOOR,
  }));
}

async function measureIdle(directory, programs, idleMs) {
  const floor = startChild(programs.floor, { entities: 0 }, {});
  const members = [];
  try {
    await floor.started;
    for (const name of ['m1', 'm2', 'm3']) {
      members.push(await createMember(directory, programs.member, name));
      await members.at(-1).start();
    }
    await formCluster(members);
    await sleep(idleMs);
    const pids = members.flatMap(({ pid }) => processesOf(pid));
    const sumOf = (read) => pids.reduce((total, pid) => total + read(pid), 0) / members.length;
    const [cpuTime, wakeUps] = [startCounting(pids), sumOf(wakeUpsOf)];
    await sleep(idleMs);
    const privateMiB = sumOf((pid) => memoryOf(pid).privateMiB);
    // The daemon and the database process share the pages of Node's binary.
    const sharedMiB = Math.max(...pids.map((pid) => memoryOf(pid).filesMiB));
    const baseline = memoryOf(floor.pid).privateMiB;
    return [
      { name: 'private memory', unit: 'MiB', value: privateMiB, baseline, comparedWith: FLOOR },
      { name: "memory with Node's binary", unit: 'MiB', value: privateMiB + sharedMiB },
      {
        name: 'idle CPU time',
        unit: 'ms a minute',
        value: (60 * cpuTime()) / members.length / idleMs,
      },
      { name: 'wake-ups', unit: 'a second', value: (1000 * (sumOf(wakeUpsOf) - wakeUps)) / idleMs },
    ];
  } finally {
    await Promise.all([floor.close(), ...members.map((member) => member.destroy())]);
  }
}
