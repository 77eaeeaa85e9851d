/** Keeps untrusted text from starting a line of its own, and from controlling a terminal. */

/** C0, DEL and C1, the line and paragraph separators, and the characters that reorder text. */
const CONTROLS = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/**
 * Replaces control characters with JSON's escapes, so a line of JSON keeps its value.
 *
 * @param kept the control characters to leave as they are. Default: none.
 */
export function escapeControls(text: string, kept = ''): string {
  return text.replaceAll(CONTROLS, (character) => {
    if (kept.includes(character)) return character;
    const code = character.charCodeAt(0).toString(16).padStart(4, '0');
    return SHORT_ESCAPES[character] ?? `\\u${code}`;
  });
}

/** Keeps the lines of a stack trace. It quotes the error's message, so each further line is a frame or is marked. */
export function escapeStack(text: string): string {
  return escapeControls(text, '\n').replaceAll(/\n(?! +at )/g, '\n  | ');
}
