/** `npm test` runs this file on the installed Node. */
import { testAsyncContexts } from './async-context.fixture.js';

testAsyncContexts();
