import { describe, expect, it } from 'vitest';
import { decodeText, decodeWithoutLoss } from './decode-text.js';

const TEXT = "INSERT INTO note VALUES ('Grüße, 世界');\n";
const utf16 = Buffer.from(`\ufeff${TEXT}`, 'utf16le');

describe('text from an operator', () => {
  it.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a mark', Buffer.from(`\ufeff${TEXT}`)],
    ['UTF-16 as Notepad and PowerShell save it', utf16],
    ['UTF-16 in the other order', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
  ])('is decoded from %s', (_encoding, bytes) => {
    expect(decodeWithoutLoss(bytes, 'The file')).toBe(TEXT);
    expect(decodeText(bytes)).toBe(TEXT);
  });

  it.each(['', 'a', '\n'])('may be as short as %j', (text) => {
    expect(decodeWithoutLoss(Buffer.from(text), 'The file')).toBe(text);
  });

  it('is rejected with the line number if a character would be lost', () => {
    const bytes = Buffer.from("SELECT 1;\nSELECT 'Grüße';\nSELECT 2;", 'latin1');
    expect(() => decodeWithoutLoss(bytes, 'patch.global.sql')).toThrow(
      'patch.global.sql is not UTF-8 (line 2); save it as UTF-8',
    );
    const last = Buffer.from('SELECT 1;\nGrüße', 'latin1');
    expect(() => decodeWithoutLoss(last, 'It')).toThrow('It is not UTF-8 (line 2)');
    expect(() => decodeWithoutLoss(utf16.subarray(0, -1), 'It')).toThrow('It is damaged UTF-16');
  });

  it('is rejected as UTF-16 without a mark, although its bytes are valid UTF-8', () => {
    const bytes = Buffer.from('correct horse', 'utf16le');
    const cause = /^The file contains NUL .* UTF-16 without a byte order mark; save it as UTF-8/;
    expect(() => decodeWithoutLoss(bytes, 'The file')).toThrow(cause);
    expect(() => decodeText(bytes, 'The file')).toThrow(cause);
  });

  it('may contain the replacement character itself', () => {
    expect(decodeWithoutLoss(Buffer.from("'\ufffd'"), 'The file')).toBe("'\ufffd'");
  });

  it('may lose non-ASCII characters in decodeText', () => {
    expect(decodeText(Buffer.from('friendlyName: Jörg\nabc', 'latin1'))).toContain('\nabc');
  });
});
