/** `@microcluster/nest/operator-input`: parses what operators type or save in files, and explains invalid input. */
export { explainCommandError } from '../errors/hints.js';
export { escapeControls } from '../logging/escape-controls.js';
export { isHostName } from '../protocol/address.js';
export { decodeText, decodeWithoutLoss } from '../protocol/operator-input/decode-text.js';
export { decodeKeyFile } from '../protocol/operator-input/key-file-text.js';
export { spreadsheetText } from '../protocol/operator-input/spreadsheet-text.js';
export { stateDirectoryPath } from '../protocol/operator-input/state-path.js';
export { parseDuration, parseTimeLimit } from '../protocol/operator-input/typed-duration.js';
export { quoted, shellWord, visible, wordFault } from '../protocol/operator-input/typed-word.js';
