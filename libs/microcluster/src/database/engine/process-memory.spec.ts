import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { processMemory } from './process-memory.js';

const MIB = 2 ** 20;
const V1 = 'sys/fs/cgroup/memory';
const V2 = 'sys/fs/cgroup';

const v1 = (folder: string, limit: number | bigint, inherited = limit) => ({
  [`${folder}/memory.limit_in_bytes`]: `${limit}\n`,
  [`${folder}/memory.usage_in_bytes`]: `${900 * MIB}\n`,
  [`${folder}/memory.stat`]: `inactive_file 1\nactive_file 1\nhierarchical_memory_limit ${inherited}\ntotal_inactive_file ${100 * MIB}\ntotal_active_file ${300 * MIB}\n`,
});
const v2 = (folder: string, limit: number | string) => ({
  [`${folder}/memory.max`]: `${limit}\n`,
  [`${folder}/memory.current`]: `${900 * MIB}\n`,
  [`${folder}/memory.stat`]: `file ${600 * MIB}\nshmem ${210 * MIB}\ninactive_file ${100 * MIB}\nactive_file ${290 * MIB}\nslab_reclaimable ${10 * MIB}\n`,
});
const arc = (size: number, host = 8192) => ({
  'proc/spl/kstat/zfs/arcstats': `name type data\nc_min 4 ${256 * MIB}\nhdr_size 4 1\nsize 4 ${size * MIB}\nmemory_all_bytes 4 ${host * MIB}\n`,
});

/** Measures a process with 200 MiB on a machine with 8 GiB, of which 4 GiB are available. */
function measure(changed: Record<string, string>) {
  const root = mkdtempSync(path.join(tmpdir(), 'memory-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const files = {
    'proc/1/status': 'VmRSS:\t  204800 kB\nRssAnon:\t  102400 kB\n',
    'proc/meminfo': 'MemTotal:        8388608 kB\nMemAvailable:    4194304 kB\n',
    ...changed,
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), text);
  }
  return processMemory(1, root);
}

it('reads the memory of this process', async () => {
  const { used, own, available, total } = await processMemory(process.pid);
  expect(own).toBeGreaterThan(10 * MIB);
  expect(own).toBeLessThan(used);
  expect(available).toBeGreaterThan(0);
  expect(available).toBeLessThan(total);
});

// A machine has the memory controller in only one of the two versions.
it.each([
  ['a v2 container', '0::/', v2(V2, 1024 * MIB), 1024, 524],
  [
    'a v2 pod with a smaller limit than its container',
    '0::/pod/a:b',
    { ...v2(`${V2}/pod`, 1024 * MIB), ...v2(`${V2}/pod/a:b`, 2048 * MIB) },
    1024,
    524,
  ],
  ['a v2 service without a limit', '0::/service', v2(`${V2}/service`, 'max'), 8192, 4096],
  [
    'a v1 container that sees its group as the root',
    '4:memory:/docker/a\n0::/',
    v1(V1, 1024 * MIB),
    1024,
    524,
  ],
  [
    'a v1 service without a limit',
    '4:cpu,memory:/service',
    v1(`${V1}/service`, 2n ** 63n - 4096n),
    8192,
    4096,
  ],
  ['a limit above what the machine has left', '0::/', v2(V2, 6000 * MIB), 6000, 4096],
  [
    'a service with only MemoryHigh=',
    '0::/service',
    { ...v2(`${V2}/service`, 'max'), [`${V2}/service/memory.high`]: `${1024 * MIB}\n` },
    1024,
    524,
  ],
  [
    'a service whose MemoryMax= is below its MemoryHigh=',
    '0::/service',
    { ...v2(`${V2}/service`, 1024 * MIB), [`${V2}/service/memory.high`]: `${2048 * MIB}\n` },
    1024,
    524,
  ],
  [
    'a v1 container with a limit only on its hidden parent',
    '4:memory:/ecs/task/container',
    v1(V1, 2n ** 63n - 4096n, 1024 * MIB),
    1024,
    524,
  ],
  ['a machine with ZFS', '0::/', arc(3256), 8192, 7096],
  ['a machine whose ARC is below its minimum', '0::/', arc(100), 8192, 4096],
  ['a container on ZFS', '0::/', { ...v2(V2, 1024 * MIB), ...arc(3256) }, 1024, 524],
  [
    "a container that sees its own memory and the host's ARC",
    '0::/',
    arc(3256, 32_768),
    8192,
    4096,
  ],
])('reads the limit of %s', async (_, groups, files, total, available) => {
  expect(await measure({ 'proc/1/cgroup': `${groups}\n`, ...files })).toEqual({
    used: 200 * MIB,
    own: 100 * MIB,
    total: total * MIB,
    available: available * MIB,
  });
});

it('counts all resident memory as its own in a sandbox without RssAnon and cgroups', async () => {
  expect(await measure({ 'proc/1/status': 'VmRSS:\t204800 kB\n' })).toMatchObject({
    own: 200 * MIB,
    total: 8192 * MIB,
  });
});

it.each([
  ['VmRSS', { 'proc/1/status': 'State:\tZ (zombie)\n' }],
  ['MemTotal', { 'proc/meminfo': 'MemAvailable: 1 kB\n' }],
  ['MemAvailable', { 'proc/meminfo': 'MemTotal: 1 kB\n' }],
])('rejects if %s is missing', async (field, files) => {
  await expect(measure({ 'proc/1/cgroup': '', ...files })).rejects.toThrow(field);
});

it('rejects if a cgroup has a limit, but does not report its usage', async () => {
  const files = { 'proc/1/cgroup': '0::/\n', [`${V2}/memory.max`]: `${1024 * MIB}\n` };
  await expect(measure(files)).rejects.toThrow('memory.current');
});
