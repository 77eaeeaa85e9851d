import { expect, it } from 'vitest';
import { injectAs } from '../test-support/inject-as.js';
import { TestApplication } from './application.fixture.js';

it('stops trusting the clients of the pre-init listener at the bootstrap', async () => {
  await using started = await TestApplication.start();
  const request = () =>
    injectAs(started.app.getHttpAdapter(), { listener: 'pre-init' }, { url: '/core/1.0/ready' });
  expect((await request()).statusCode).toBe(200);

  await started.bootstrap();

  expect((await request()).statusCode).toBe(403);
});
