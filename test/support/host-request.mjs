/** Sends the request that its standard input describes, and prints the response. `Host.request` runs it on a host. */
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { json, text } from 'node:stream/consumers';

const { method, url, body } = await json(process.stdin);
const request = (url.startsWith('https:') ? https : http).request(url, {
  method,
  agent: false,
  rejectUnauthorized: false,
  headers: body === undefined ? {} : { 'content-type': 'application/json' },
});
request.end(body === undefined ? undefined : JSON.stringify(body));
const [response] = await once(request, 'response');
const code = response.headers['x-microcluster-error'] ?? '';
console.log(JSON.stringify({ status: response.statusCode, text: await text(response), code }));
