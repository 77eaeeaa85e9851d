/**
 * `@microcluster/dqlite/internal/dialing`: what database connections and HTTP connections to a member share. Clients
 * load it, so it must not import the native binding.
 */
export { alternativeNamesOf, parseCertificate } from '../transport/certificates.js';
export { connectToHost } from './connect-to-host.js';
export { recipientIn, recipientProtocols, WRONG_RECIPIENT_ALERT } from './recipient.js';
export { resolver } from './resolver.js';
