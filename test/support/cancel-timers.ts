/**
 * A setup file of the unit tests, whose files share a process. A background loop that outlived its file would continue
 * on the fake timers of a later one, where a test that advances them by days would run it millions of times.
 */
import { afterAll } from 'vitest';
import { cancelTimers } from '../../libs/dqlite/src/system-clock.fixture.js';

afterAll(cancelTimers);
