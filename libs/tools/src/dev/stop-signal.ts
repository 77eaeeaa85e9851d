/** Detects that the user wants the command to stop. */
import { readFileSync } from 'node:fs';

const POLL_MS = 500;

/** Aborts on a signal, when the output is closed, or when the npm that runs this process has exited. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  // A second signal does not force the exit, because npm may forward the one that the terminal has already sent.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
  process.stdout.on('error', () => stop.abort());
  // Watch the parent, because npm runs a script in a shell that forwards no signals. Killing npm would leave the
  // cluster running.
  if (isRunByNpm()) {
    setInterval(() => {
      if (!isRunByNpm()) stop.abort();
    }, POLL_MS).unref();
  }
  return stop.signal;
}

/** Whether npm is the parent of this process, or of the shell that has started it. */
function isRunByNpm(): boolean {
  // macOS has no /proc. Its shell replaces itself with the script's command, and process 1 adopts an orphan.
  if (process.platform === 'darwin')
    return 'npm_lifecycle_event' in process.env && process.ppid !== 1;
  const parent = processInfo(process.ppid);
  return [parent, processInfo(parent.ppid)].some(({ name }) => name.startsWith('npm '));
}

function processInfo(pid: number): { name: string; ppid: number } {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const [, name = '', ppid] = /\((.*)\) \S (\d+)/s.exec(stat) ?? [];
    return { name, ppid: Number(ppid) };
  } catch {
    return { name: '', ppid: 0 }; // the process has exited
  }
}
