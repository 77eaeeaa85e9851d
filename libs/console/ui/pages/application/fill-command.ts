/** Builds the equivalent command of an application's action. */
import { shellWord } from '../../format.js';

/** Quoted text, an escaped character, or a placeholder outside quotes. */
const PART = /'[^']*'|"(?:\\.|[^"\\])*"|\\.|\{\w+\}/gs;

/**
 * Replaces each `{name}` with its value, which stays text in a shell even if the placeholder is inside quotes. An empty
 * value is shown as `NAME`.
 */
export function fillCommand(template: string, valueOf: (name: string) => string): string {
  return template.replaceAll(PART, (part) => {
    const quote = /^["']/.exec(part)?.[0] ?? '';
    return part.replaceAll(/\{(\w+)\}/g, (_placeholder, name: string) => {
      const value = valueOf(name) || name.toUpperCase();
      const word = shellWord(value);
      return word === value ? word : `${quote}${word}${quote}`;
    });
  });
}
