/** The lost peer check in a process that is out of file descriptors. */
import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readdirSync } from 'node:fs';
import { afterEach, expect, it, vi } from 'vitest';
import { endLostPeers } from './lost-peers.js';

afterEach(() => {
  vi.useRealTimers();
});

it('survives a check while the process is out of file descriptors', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const end = endLostPeers();
  const taken: number[] = [];
  const before = limitOfDescriptors();
  limitDescriptors(readdirSync('/proc/self/fd').length + 64);
  try {
    expect(() => {
      for (;;) taken.push(openSync('/dev/null', 'r'));
    }).toThrow('EMFILE');

    expect(() => vi.advanceTimersToNextTimer()).not.toThrow();
  } finally {
    for (const fd of taken) closeSync(fd);
    limitDescriptors(before);
    end();
  }
});

function limitOfDescriptors() {
  const pid = String(process.pid);
  const args = ['--pid', pid, '--nofile', '--output', 'SOFT', '--noheadings'];
  return Number(execFileSync('prlimit', args, { encoding: 'utf8' }));
}

function limitDescriptors(soft: number) {
  execFileSync('prlimit', ['--pid', String(process.pid), `--nofile=${soft}:`]);
}
