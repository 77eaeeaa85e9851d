/** The ASN.1 codec of node-forge, without its ciphers and its TLS stack, which would stay in every daemon's memory. */
import type forge from 'node-forge';
// @ts-expect-error The package declares types only for its main module.
import asn1Module from 'node-forge/lib/asn1.js';
// @ts-expect-error As above.
import oidsModule from 'node-forge/lib/oids.js';

export const asn1: typeof forge.asn1 = asn1Module;
export const oids: typeof forge.pki.oids = oidsModule;
