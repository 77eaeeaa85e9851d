/** Helpers for the ASN.1 trees of node-forge. */
import type forge from 'node-forge';
import { asn1 } from '../../compat/node-forge/asn1.js';

export type Asn1 = forge.asn1.Asn1;

/** Also reads BER, which Windows writes. Returns `undefined` if the bytes are neither. */
export function parseDer(bytes: Buffer): Asn1 | undefined {
  try {
    return asn1.fromDer(bytes.toString('binary'));
  } catch {
    return undefined;
  }
}

export function derOf(node: Asn1): Buffer {
  return Buffer.from(asn1.toDer(node).getBytes(), 'binary');
}

export function childrenOf(node: Asn1 | undefined): Asn1[] {
  return Array.isArray(node?.value) ? node.value : [];
}

/** The descendant that these indexes lead to. */
export function nodeAt(node: Asn1 | undefined, ...path: number[]): Asn1 | undefined {
  return path.reduce((parent, index) => childrenOf(parent)[index], node);
}

/** The contents of a primitive value, or of a string that BER has split into parts. */
export function bytesOf(node: Asn1 | undefined): Buffer {
  if (typeof node?.value === 'string') return Buffer.from(node.value, 'binary');
  return Buffer.concat(childrenOf(node).map(bytesOf));
}

export function oidOf(node: Asn1 | undefined): string | undefined {
  const isOid = node?.type === asn1.Type.OID && typeof node.value === 'string';
  return isOid ? asn1.derToOid(String(node.value)) : undefined;
}

/** The child with the tag `[number]`. */
export function taggedChildOf(node: Asn1 | undefined, number: number): Asn1 | undefined {
  return childrenOf(node).find(
    ({ tagClass, type }) => tagClass === asn1.Class.CONTEXT_SPECIFIC && type === number,
  );
}
