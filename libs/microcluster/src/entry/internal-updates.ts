/** `@microcluster/nest/internal/updates`: for `@microcluster/tools` and its installer. It can change in any release. */
import { STATE_LAYOUT } from '../state/layout.js';

export { isInvalidValueError } from '../errors/invalid-value-error.js';
export * from '../operations/update/update-file.js';
export * from '../protocol/installer.js';
export { MAX_UPDATE_BYTES, UPDATE_FILE_EXTENSION, updateTooLarge } from '../protocol/updates.js';

/** The daemon's files in the state directory. */
export const UPDATE_FILE: string = STATE_LAYOUT.updateFile.name;
export const UPDATE_REQUEST_FILE: string = STATE_LAYOUT.updateRequest.name;
