/** Sends the same requests to a project with the usual Nest libraries, to its bundle and to its Debian package. */
import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { overSocket } from '../../scripts/demo/requests.mjs';
import { Sandbox } from '../docs/sandbox.js';
import { GeneratedProject } from '../package/generated-project.js';
import { freeAddresses } from '../support/addresses.js';
import { databaseLibraries } from '../support/mapped-libraries.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;

/** bcrypt has native binaries for many platforms. */
const LIBRARIES = `
  @fastify/static@10 @grpc/grpc-js@1 @grpc/proto-loader@0.8 @nestjs/graphql@14 @nestjs/mapped-types@12
  @nestjs/mercurius@14 @nestjs/microservices@12 @nestjs/serve-static@12 @nestjs/swagger@12 @sentry/nestjs@11
  @types/bcrypt@6 bcrypt@6 class-transformer@0.5 class-validator@0.15 graphql@16 mercurius@16
  nestjs-cls@6 nestjs-pino@5 pino@10 pino-http@11`;

const graphql = (role: string) => ({ query: `{ role(filter: { role: "${role}" }) }` });

/** The method, the path, the body, and the start of the project's response. */
const REQUESTS = [
  ['POST', '/user', { role: 'admin' }, /^400 .*role must be one of/],
  ['PATCH', '/user', { role: 'editor', id: 1 }, /^200 {"role":"editor"}$/],
  ['PATCH', '/user', { role: 'admin' }, /^400 .*role must be one of/],
  ['GET', '/user', undefined, /^200 {"name":"ada"}$/],
  ['POST', '/user/login', { password: 'right' }, /^201 true$/],
  ['POST', '/graphql', graphql('editor'), /^200 {"data":{"role":"editor"}}$/],
  ['POST', '/graphql', graphql('admin'), /^\d+ {"data":null,"errors"/],
  ['GET', '/', undefined, /^200 <h1>Welcome/],
  ['GET', '/docs', undefined, /^200 [^]*Swagger UI/],
  ['GET', '/docs/swagger-ui.css', undefined, /^200 [^]*\.swagger-ui/],
  ['GET', '/docs-json', undefined, /^200 .*"\/user"/],
  ['GET', '/tenant', undefined, /^200 first-tenant$/],
  ['GET', '/greetings/ada', undefined, /^200 {"text":"Hello, ada"}$/],
] as const;

let project: GeneratedProject;
/** Has no `node_modules` above the packages that it receives. */
let machine: Sandbox;
/** The project's responses, from the first test. */
let expected: string[];

async function inProject(script: string): Promise<string> {
  const env = { npm_config_prefer_offline: 'true', MACHINE: machine.directory };
  const { code, output } = await project.run(script, env);
  expect(code, output).toBe(0);
  return output;
}

/** Runs a member, and checks what pino and Sentry report. */
async function responsesOf(command: string) {
  await using sandbox = await Sandbox.empty();
  const read = (file: string) => readFile(join(sandbox.directory, file), 'utf8');
  const [address, web, grpc] = await freeAddresses(3);
  const env = { STATE_DIR: 'state', HTTP_ADDRESS: web, GRPC_ADDRESS: grpc };
  await sandbox.run(`${command} > log 2>&1 & echo $! > pid`, env);
  const socket = join(sandbox.directory, 'state/control.socket');
  await expect
    .poll(() => overSocket(socket, 'GET', '/core/1.0/ready').catch(() => read('log')))
    .toMatchObject({ status: 200 });
  await overSocket(socket, 'POST', '/core/control', { bootstrap: true, name: 'n1', address });

  const send = async (method: string, path: string, body?: object) => {
    const headers = body && { 'content-type': 'application/json' };
    const options = { method, headers, body: JSON.stringify(body) };
    const response = await fetch(`http://${web}${path}`, options);
    return `${response.status} ${await response.text()}`;
  };
  await expect.poll(() => send('GET', '/tenant')).toMatch(/^200/);
  const responses: string[] = [];
  for (const [method, path, body] of REQUESTS) responses.push(await send(method, path, body));

  await expect.poll(() => read('log')).toMatch(/"level":30,.*"msg":"The tenant was read"/);
  await expect.poll(() => send('GET', '/reported')).toContain('error: The report failed');
  await expect.poll(() => send('GET', '/reported')).toMatch(/span: auto\.[\w.]*nestjs/);
  return { responses, libraries: await databaseLibraries(Number(await read('pid'))) };
}

beforeAll(async () => {
  [project, machine] = await Promise.all([GeneratedProject.installed(), Sandbox.empty()]);
  await inProject(`
    rm --recursive node_modules/.package-lock.json src/{member.controller.ts,migrations,notes}
    npm install --ignore-scripts ${LIBRARIES.replaceAll(/\s+/g, ' ')}
    cp --recursive '${import.meta.dirname}'/libraries-application/* .
    npm pkg set --json 'microcluster.assets=["proto","public"]'
    npm run build`);
}, 600_000);

afterAll(async () => {
  await project[Symbol.asyncDispose]();
  await machine[Symbol.asyncDispose]();
});

it('the project uses every library', async () => {
  expected = (await responsesOf(`node '${project.path}/dist/main.js'`)).responses;

  expect(expected).toEqual(REQUESTS.map((request) => expect.stringMatching(request[3])));
});

it('the bundle responds as the project does', async () => {
  const output = await inProject('npx microcluster bundle --no-build --out "$MACHINE/bundle"');
  const { responses, libraries } = await responsesOf(`'${machine.directory}/bundle/bin/notes'`);

  expect(responses).toEqual(expected);
  expect(libraries[0]).toContain(`${machine.directory}/bundle/node_modules/@microcluster/engine-`);
  expect(output).toMatch(/^Copying .* because .* @fastify\/static, .* and \d+ more\.\nWrote .*\n$/);
});

it.runIf(hasDpkg)('the Debian package responds as the project does', async () => {
  const output = await inProject(`
    npm pkg set author='Maintainers <maintainers@example.org>'
    npx microcluster deb --no-build --compression none
    dpkg-deb --extract notes_*.deb "$MACHINE/root"
    dpkg-deb --field notes_*.deb Depends`);
  const { responses } = await responsesOf(`'${machine.directory}/root/usr/bin/notes'`);

  expect(responses).toEqual(expected);
  expect(output).toMatch(/^adduser, libatomic1 .*, libc6 /m);
});

it('the bundle responds as the project does if its own code must be bundled', async () => {
  const output = await inProject(`
    touch "$MACHINE/outside.mjs"
    sed --in-place "1i import '$(realpath --relative-to dist "$MACHINE/outside.mjs")';" dist/main.js
    npx microcluster bundle --no-build --out "$MACHINE/bundle"
    rm "$MACHINE/outside.mjs"`);
  const { responses } = await responsesOf(`'${machine.directory}/bundle/bin/notes'`);

  expect(responses).toEqual(expected);
  expect(output).toContain('Bundling your own code');
});
