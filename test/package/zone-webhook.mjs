/** The DNS example's webhook, on port 8080 of the IP in the first argument. `GET /requests` lists what it has received. */
import { createServer } from 'node:http';
import { basename } from 'node:path';

const zones = new Set();
const requests = [];

createServer(({ method, url }, response) => {
  if (url === '/requests') return void response.end(JSON.stringify(requests));
  requests.push(`${method} ${url}`);
  if (method === 'PUT') zones.add(basename(url));
  if (method === 'DELETE') zones.delete(basename(url));
  response.end(JSON.stringify([...zones].map((name) => ({ name }))));
}).listen(8080, process.argv[2]);
