import { onTestFinished, vi } from 'vitest';

/** Collects the messages of the process warnings until the test ends. A process emits each of ours only once. */
export function recordWarnings(): string[] {
  const messages: string[] = [];
  const spy = vi
    .spyOn(process, 'emitWarning')
    .mockImplementation((warning) => void messages.push(String(warning)));
  onTestFinished(() => spy.mockRestore());
  return messages;
}
