/** Decides whether a recovery's declaration puts this member on the old side of a split cluster. Pure. */
import { DECLARATION, type Declaration, type LostMark } from '../../state/recovery-declaration.js';

interface Signer {
  readonly fingerprint: string;
  readonly certificate: string;
}

/** What this member knows from its own files. */
export interface LocalView {
  readonly name: string;
  /** The members that are in both the Raft configuration and the trust store, including this one. */
  readonly members: readonly (Signer & { id: string; name: string; isLost: boolean })[];
  /** The recoveries from which this member's data descends. */
  readonly recoveries: readonly Declaration[];
  /** The members that may overrule one of those recoveries, with their former certificates. */
  readonly overrulers: readonly Signer[];
}

/**
 * @param responder the fingerprint of the member that has sent `text`
 * @returns `undefined` unless the declaration is authentic, and concerns this member
 */
export function decideLost(view: LocalView, text: string, responder: string): LostMark | undefined {
  const declaration = DECLARATION.read(text);
  if (declaration === undefined) return undefined;
  const { id, signer, kept, lost, overrules } = declaration.claims;
  if (view.recoveries.some((own) => own.id === id || own.overrules === id)) return undefined;

  const trusted = view.members.filter(({ isLost }) => !isLost);
  const otherSide = view.members.filter((it) => kept.includes(it.id) && it.name !== view.name);
  const isOverruled = view.recoveries.some((own) => own.id === overrules);
  const author = [
    ...otherSide.filter(({ isLost }) => !isLost),
    ...(isOverruled ? view.overrulers : []),
  ].find(({ fingerprint }) => fingerprint === signer);
  if (author === undefined || !declaration.isSignedBy(author.certificate)) return undefined;

  const isKept = trusted.some((it) => it.name === view.name && kept.includes(it.id));
  // A member that the recovery did not know is on the old side if it gets the declaration from a lost member it trusts.
  const isOnOldSide = trusted
    .filter((member) => lost.includes(member.id))
    .some(({ name, fingerprint }) => isKept || name === view.name || fingerprint === responder);
  if (!isOnOldSide && !isOverruled) return undefined;
  return { declaration: text, otherSide: otherSide.map(({ name }) => name), isKept };
}
