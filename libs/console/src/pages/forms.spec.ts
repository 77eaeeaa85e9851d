/** Multi-line, file and prefilled fields, and errors that name a field. */
import { MicroclusterModule } from '@microcluster/nest';
import { inject, Test } from '@microcluster/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ConsoleAction, ConsolePage } from './decorators.js';
import { ConsoleFieldError } from './input.js';
import { PagesModule } from './pages.module.js';

const KEY = `first\n${'x'.repeat(20_000)}`;
let received;

@ConsolePage('Hosts', { scope: 'status', columns: ['id'] })
class HostsPage {
  list() {
    return [
      { id: 1, key: KEY, port: '22', note: null, aliases: ['a', 'b'] },
      { id: 2, aliases: [], note: 'two\nlines' },
      { id: 4, aliases: [], port: 9007199254740993n },
      { id: 3, aliases: [], note: ['a list'] },
    ];
  }

  @ConsoleAction('Edit', {
    fields: {
      key: { multiline: true, prefill: true },
      port: { type: 'number', prefill: true, required: false },
      note: { prefill: true, required: false, default: 'none' },
      aliases: { prefill: ({ aliases }) => aliases.join(), required: false },
      license: { file: true, maxBytes: 100, required: false },
    },
  })
  edit({ input }) {
    if (input.port === 0) throw new ConsoleFieldError('port', 'Choose another port');
    received = { ...input, text: input.license?.text() };
  }
}

let app;

beforeAll(async () => {
  const imports = [
    MicroclusterModule.forRoot({ stateDir: 'unused', version: '1.0.0' }),
    PagesModule,
  ];
  const module = await Test.createTestingModule(
    { imports, providers: [HostsPage] },
    { bootstrap: true },
  ).compile();
  app = await module.createNestApplication({ logger: false }).init();
});
afterAll(() => app.close());

const URL = '/core/features/console/pages/hosts/actions/edit';
const send = async (request, scopes = ['admin']) =>
  (await inject(app, { url: URL, actor: { scopes }, ...request })).json();
const edit = (input) =>
  send({ method: 'POST', payload: { key: '1', input: { key: 'k', ...input } } });
const file = (bytes: Buffer) => ({ name: 'a.txt', content: bytes.toString('base64') });

it('sends whole prefilled values, and only to a user who may run the action', async () => {
  expect((await send({ url: `${URL}?key=1` })).metadata).toEqual({
    key: KEY,
    port: '22',
    note: '',
    aliases: 'a,b',
  });
  expect((await send({ url: `${URL}?key=1` }, ['viewer'])).error_code).toBe(403);
});

it.each([
  ['9007199254740993', 9007199254740993n],
  ['9007199254740991', 9007199254740991],
  ['-.50', -0.5],
  ['1e3', 1000],
])('passes the number %s exactly', async (port, value) => {
  await edit({ port });

  expect(received.port).toBe(value);
});

it('prefills a large integer with all its digits', async () => {
  expect((await send({ url: `${URL}?key=4` })).metadata.port).toBe('9007199254740993');
});

it('prefills no value that the form would change', async () => {
  expect((await send({ url: `${URL}?key=2` })).error).toContain('"note" has line breaks');
  expect((await send({ url: `${URL}?key=3` })).error).toContain('set prefill to a function');
});

it('keeps the line breaks of a text, and decodes a file from Windows', async () => {
  const bytes = Buffer.from('\uFEFFä\r\nb', 'utf16le');

  await edit({ key: 'a\r\nb\n', license: file(bytes) });

  expect(received).toMatchObject({
    key: 'a\nb\n',
    license: { name: 'a.txt', bytes },
    text: 'ä\nb',
  });
});

it.each([
  [{ key: '' }, 'key', 'Key is required'],
  [{ key: 'é'.repeat(32_769) }, 'key', 'Key must have at most 65,536 bytes'],
  [{ note: file(Buffer.of()) }, 'note', 'Note must be text'],
  [{ license: 'text' }, 'license', 'License must be a file'],
  [{ license: file(Buffer.alloc(101)) }, 'license', 'License must have at most 100 bytes'],
  [{ license: file(Buffer.from('aä', 'latin1')) }, 'license', 'License is not UTF-8'],
  [{ port: 0 }, 'port', 'Choose another port'],
])('names the field of error %#', async (input, field, message) => {
  expect(await edit(input)).toMatchObject({
    error_code: 400,
    error: expect.stringContaining(message),
    metadata: { field },
  });
});
