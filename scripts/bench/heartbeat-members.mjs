/**
 * Stand-in members for the heartbeat benchmark. They share one process, listen on separate ports and accept every
 * request.
 */
import { once } from 'node:events';
import { createServer } from 'node:https';

const { certificate, privateKey, count } = JSON.parse(process.argv[2]);
const ACCEPTED = JSON.stringify({
  type: 'sync',
  status: 'Success',
  status_code: 200,
  operation: '',
  error_code: 0,
  error: '',
  metadata: {},
});

const addresses = [];
for (let at = 0; at < count; at += 1) {
  const server = createServer({ cert: certificate, key: privateKey }, (request, response) => {
    request.resume().on('end', () => response.end(ACCEPTED));
  });
  // Like a daemon, keep the connection open between rounds.
  server.keepAliveTimeout = 60_000;
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  addresses.push(`127.0.0.1:${server.address().port}`);
}
process.once('disconnect', () => process.exit(0));
process.send(addresses);
