/** `.ci/run` runs this file on Node 24, whose async context no longer uses promise hooks. */
import { testAsyncContexts } from '../../libs/services/src/async-context.fixture.js';

testAsyncContexts();
