import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { connectAbstract } from './dial-fd.js';
import { koffi } from './koffi.js';
import { LINUX, libc } from './libc.js';
import { abstractSocketAddress } from './socket-address.js';

it("fails instead of blocking when the engine's accept queue is full", () => {
  const name = randomUUID();
  const address = abstractSocketAddress(name);
  const descriptors = [libc().socket(LINUX.AF_UNIX, LINUX.SOCK_STREAM, 0)];
  onTestFinished(() => descriptors.forEach((fd) => libc().close(fd)));
  const [listener = -1] = descriptors;
  libc().bind(listener, address, address.length);
  koffi().load(null).func('int listen(int, int)')(listener, 1);

  const connectMany = () => {
    for (let i = 0; i < 10; i += 1) descriptors.push(connectAbstract(`@${name}`, false));
  };

  expect(connectMany).toThrow(expect.objectContaining({ code: 'CONNECTION_LOST' }));
  expect(descriptors.length).toBeGreaterThan(1);
});
