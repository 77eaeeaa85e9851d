/** Measures the memory of a process. */
import { readFileSync } from 'node:fs';

/**
 * @param {number} pid a running process
 * @returns {{privateMiB: number, filesMiB: number}} its resident memory. Other processes can share that of the files.
 */
export function memoryOf(pid) {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const read = (name) =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)?.[1] ?? 0) / 1024;
  return { privateMiB: read('RssAnon'), filesMiB: read('RssFile') };
}
