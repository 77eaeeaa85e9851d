/** SQL as a tree of terms, in which quoting, case, spacing and comments make no difference. */
import { sqlTokens, type SqlToken } from '@microcluster/dqlite/internal';
import { foldName } from '../sql/sql-literals.js';

/** A token, or a pair of parentheses with its contents. */
export interface Term {
  readonly kind: SqlToken['kind'] | 'group';
  /** In lower case, except for a string literal. Empty for a group. */
  readonly text: string;
  /** As written, without quotes. SQLite also accepts a string literal as a name. */
  readonly name: string;
  /** The contents of a group. */
  readonly terms: Terms;
}

export type Terms = readonly Term[];

export function parseTerms(sql: string): Terms {
  const root: Term[] = [];
  const open = [root];
  for (const { kind, text, start, end } of sqlTokens(sql)) {
    const current = open.at(-1) ?? root;
    const raw = sql.slice(start, end);
    if (raw === '(') {
      const terms: Term[] = [];
      current.push({ kind: 'group', text: '', name: '', terms });
      open.push(terms);
    } else if (raw === ')') {
      open.pop();
    } else if (kind === 'string') {
      current.push({ kind, text, name: text.slice(1, -1).replaceAll("''", "'"), terms: [] });
    } else {
      const name = kind === 'quoted' ? text : raw;
      current.push({ kind, text: foldName(name), name, terms: [] });
    }
  }
  return root;
}

/** Whether `term` is one of these keywords or punctuation marks, and not a quoted name. */
export function is(term: Term | undefined, ...texts: string[]): boolean {
  return term !== undefined && term.kind !== 'quoted' && texts.includes(term.text);
}

export function isName(term: Term | undefined): boolean {
  return term?.kind === 'word' || term?.kind === 'quoted';
}

/** The name in lower case, by which a snapshot indexes its objects. */
export function keyOf(term: Term | undefined): string {
  return foldName(term?.name ?? '');
}

/** Splits at a keyword or punctuation mark outside parentheses. */
export function split(terms: Terms, separator: string): Terms[] {
  const parts: Term[][] = [[]];
  for (const term of terms) {
    if (is(term, separator)) parts.push([]);
    else parts.at(-1)?.push(term);
  }
  return parts;
}

/** The terms after the first `keyword` outside parentheses. Empty if there is none. */
export function following(terms: Terms, keyword: string): Terms {
  const at = terms.findIndex((term) => is(term, keyword));
  return at === -1 ? [] : terms.slice(at + 1);
}

/** Removes the parentheses around a whole expression. */
export function unwrap(terms: Terms): Terms {
  return terms.length === 1 && terms[0]?.kind === 'group' ? unwrap(terms[0].terms) : terms;
}

/** All terms in the order of the text. A group precedes its contents. */
export function flatten(terms: Terms): Terms {
  return terms.flatMap((term) => [term, ...flatten(term.terms)]);
}

export function mentions(terms: Terms, key: string): boolean {
  return flatten(terms).some((term) => isName(term) && term.text === key);
}

/** The text by which two definitions are compared, and which messages show. */
export function normalize(terms: Terms): string {
  return unwrap(terms)
    .map((term, at, all) => {
      const isOperatorTail = is(all[at - 1], '<', '>', '=', '!', '|') && is(term, '>', '=', '|');
      const space = at === 0 || isOperatorTail || is(term, ',') ? '' : ' ';
      return space + (term.kind === 'group' ? `(${normalize(term.terms)})` : term.text);
    })
    .join('');
}
