/**
 * Prints the numbers of passed, failed and skipped tests in a Vitest JSON report, then each failed test with its
 * duration and reason. Exits with 1 if no test ran.
 */
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

/** Maximum length of a printed reason. The full text is earlier in the CI output. */
const REASON_LENGTH = 2000;

const report = JSON.parse(readFileSync(process.argv[2], 'utf8'));
const { numPassedTests: passed, numFailedTests: failed, numPendingTests, numTodoTests } = report;
if (passed + failed === 0) process.exit(1);
console.log(passed, failed, numPendingTests + numTodoTests);
for (const file of report.testResults) {
  const name = relative(process.cwd(), file.name);
  const failures = file.assertionResults.filter(({ status }) => status === 'failed');
  for (const { fullName, duration = 0, failureMessages } of failures) {
    const seconds = (duration / 1000).toFixed(1);
    console.log(`${name}: ${fullName} (${seconds} s): ${beginning(failureMessages.join('; '))}`);
  }
  // A file that fails to load, or a suite whose hook fails, reports no failed test case.
  if (file.status === 'failed' && failures.length === 0) {
    console.log(`${name}: ${beginning(file.message ?? 'failed')}`);
  }
}

/** The failure message on one line and without colors, truncated to `REASON_LENGTH`. */
function beginning(message) {
  return stripVTControlCharacters(message).replaceAll(/\s+/g, ' ').trim().slice(0, REASON_LENGTH);
}
