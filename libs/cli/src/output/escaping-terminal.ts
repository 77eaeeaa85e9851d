/** Escapes control characters in everything that the built-in commands print, because it can quote any user's text. */
import { escapeControls } from '@microcluster/nest/operator-input';
import type { Terminal } from '../terminal.js';

const UNESCAPED = Symbol('unescaped');

type EscapingTerminal = Terminal & { readonly [UNESCAPED]?: Terminal };

export function escapingTerminal(terminal: Terminal): EscapingTerminal {
  return {
    ...terminal,
    [UNESCAPED]: terminal,
    out: (text) => terminal.out(escapeLines(text)),
    err: (text) => terminal.err(escapeLines(text)),
    ask: (question, signal, options) => terminal.ask(escapeLines(question), signal, options),
  };
}

/** The terminal without the escaping, for exact data and for intended escape sequences. */
export function unescaped(terminal: EscapingTerminal): Terminal {
  return terminal[UNESCAPED] ?? terminal;
}

/** Keeps tabs and line endings. A carriage return by itself would overwrite its line. */
export function escapeLines(text: string): string {
  return escapeControls(text, '\t\r\n').replaceAll(/\r(?!\n)/g, '\\r');
}
