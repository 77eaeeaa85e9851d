/** Merges the lines of the members, the build and the tool itself into standard output. */
import { styleText } from 'node:util';

const MEMBER_COLORS = ['cyan', 'magenta', 'blue'] as const;
const HAS_COLORS = process.stdout.isTTY && process.stdout.hasColors();

type Style = Parameters<typeof styleText>[0];

function print(source: string, style: Style, text: string): void {
  const label = `${source.padEnd(3)} |`;
  const prefix = HAS_COLORS ? styleText(style, label) : label;
  const lines = text.split('\n').map((line) => `${prefix} ${line}`.trimEnd());
  process.stdout.write(`${lines.join('\n')}\n`);
}

export function printStatus(text: string): void {
  print('dev', 'bold', text);
}

export function printProblem(text: string): void {
  print('dev', ['bold', 'red'], text);
}

export function printMemberLine(member: { name: string; index: number }, line: string): void {
  print(member.name, MEMBER_COLORS[member.index % MEMBER_COLORS.length] ?? 'cyan', line);
}
