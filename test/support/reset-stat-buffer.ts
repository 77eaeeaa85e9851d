/**
 * A setup file that keeps a test file from affecting the imports of the next one in the same process. Our packages
 * reach each other through symlinks, so Node.js would otherwise load a second copy of them.
 */
import { resetStatBuffer } from '../../libs/dqlite/src/compat/node/stat-buffer.js';

resetStatBuffer();
