/** Shows a progress spinner on a terminal during long operations. */
import { setTimeout as sleep } from 'node:timers/promises';
import { escapeControls } from '@microcluster/nest/operator-input';
import { unescaped } from './output/escaping-terminal.js';
import type { Settings } from './settings.js';

const FRAMES = [...'⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏'];
const FRAME_MS = 120;
/** Operations that finish within this many milliseconds show no spinner. */
const SPINNER_DELAY_MS = 400;
const DETAIL_MS = 1_000;
const CLEAR_LINE = '\r\u001B[2K';

/** Updates the progress line. */
export interface Progress {
  /** Replaces the text in parentheses. */
  detail(text: string): void;
  /** Hides the line while `work` prints or prompts. */
  hiddenDuring(work: () => Promise<void>): Promise<void>;
}

/**
 * Runs `work` and shows `label` with the elapsed seconds on standard error. Prints nothing if that is not a terminal.
 *
 * @param options.watch polled about once a second for the current status
 */
export async function withProgress<T>(
  settings: Settings,
  label: string,
  work: (progress: Progress) => Promise<T>,
  options: { readonly watch?: () => Promise<string> } = {},
): Promise<T> {
  const { terminal } = settings;
  if (!(terminal.showsProgress ?? terminal.isInteractive)) {
    return work({ detail: () => undefined, hiddenDuring: (other) => other() });
  }
  let detail = '';
  const setDetail = (text: string): void => void (detail = text);
  let isHidden = false;
  const over = new AbortController();
  const shown = Promise.all([
    draw(settings, label, () => (isHidden ? undefined : detail), over.signal),
    observe(options.watch, over.signal, setDetail),
  ]);
  try {
    return await work({
      detail: setDetail,
      hiddenDuring: async (other) => {
        isHidden = true;
        unescaped(terminal).err(CLEAR_LINE);
        await other();
        isHidden = false;
      },
    });
  } finally {
    over.abort();
    await shown;
    unescaped(terminal).err(CLEAR_LINE);
  }
}

/** @param detail returns `undefined` while the line is hidden */
async function draw(
  { terminal }: Settings,
  label: string,
  detail: () => string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const began = performance.now();
  await pause(SPINNER_DELAY_MS, signal);
  for (let frame = 0; !signal.aborted; frame += 1) {
    const seconds = Math.floor((performance.now() - began) / 1_000);
    const words = detail() === '' ? label : `${label} (${detail()})`;
    const line = `${CLEAR_LINE}${FRAMES[frame % FRAMES.length]} ${escapeControls(words)} ${seconds} s`;
    if (detail() !== undefined) unescaped(terminal).err(line);
    await pause(FRAME_MS, signal);
  }
}

async function observe(
  watch: (() => Promise<string>) | undefined,
  signal: AbortSignal,
  onDetail: (text: string) => void,
): Promise<void> {
  if (watch === undefined) return;
  for (;;) {
    await pause(DETAIL_MS, signal);
    if (signal.aborted) return;
    const ended = new Promise<undefined>((resolve) => {
      signal.addEventListener('abort', () => resolve(undefined), { once: true });
    });
    const text = await Promise.race([watch().catch(() => ''), ended]);
    if (text !== undefined) onDetail(text);
  }
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => undefined);
}
