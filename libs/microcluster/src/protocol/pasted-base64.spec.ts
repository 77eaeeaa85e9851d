import { expect, it } from 'vitest';
import { readPastedBase64 } from './pasted-base64.js';

it.each(['=', '!'])('scans a million of %s inside the text once', (character) => {
  expect(readPastedBase64(`a${character.repeat(1e6)}a`)).toHaveProperty('fault');
});
