/** A node in a child process behind a Core API port, as in a daemon. */
import { DqliteProcess } from './dqlite-process.js';
import { describeTunnel } from './tunnel.fixture.js';

describeTunnel('DqliteProcess', () => new DqliteProcess());
