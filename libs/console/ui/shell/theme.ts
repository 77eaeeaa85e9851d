/** The color theme. It follows the system until the user chooses the other one. */
import { computed, effect, signal } from '@preact/signals';
import { stored } from '../api/storage.js';

const choice = stored('theme');
const query = matchMedia('(prefers-color-scheme: dark)');
const systemTheme = signal(query.matches ? 'dark' : 'light');
query.addEventListener('change', () => {
  systemTheme.value = query.matches ? 'dark' : 'light';
});

export const theme = computed(() => choice.current.value ?? systemTheme.value);
effect(() => {
  document.documentElement.dataset['theme'] = theme.value;
});

export function toggleTheme(): void {
  const next = theme.value === 'dark' ? 'light' : 'dark';
  choice.set(next === systemTheme.value ? undefined : next);
}
