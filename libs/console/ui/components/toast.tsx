/** Confirms a completed action. Errors belong in the action's dialog, where they do not disappear. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { Notice } from './notice.js';

const VISIBLE_MS = 8_000;

const message = signal<string | undefined>(undefined);
let timer: ReturnType<typeof setTimeout> | undefined;

export function showToast(text: string): void {
  message.value = text;
  clearTimeout(timer);
  timer = setTimeout(() => (message.value = undefined), VISIBLE_MS);
}

export function ToastHost(): JSX.Element {
  return (
    <div class="toast" role="status">
      {message.value !== undefined && <Notice tone="good">{message.value}</Notice>}
    </div>
  );
}
