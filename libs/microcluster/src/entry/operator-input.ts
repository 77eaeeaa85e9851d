/** `@microcluster/nest/operator-input`: what operators type and save, read as it is meant or refused with the cause. */
export { explainCommandError } from '../errors/hints.js';
export { decodeText, decodeWithoutLoss } from '../protocol/operator-input/decode-text.js';
export { decodeKeyFile } from '../protocol/operator-input/key-file-text.js';
export { stateDirectoryPath } from '../protocol/operator-input/state-path.js';
export { quoted, shellWord, visible, wordFault } from '../protocol/operator-input/typed-word.js';
