/** Checks a page with axe. */
import axe from 'axe-core';
import type { Page } from 'playwright-core';

const OPTIONS: axe.RunOptions = {
  runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'best-practice'],
  resultTypes: ['violations'],
  preload: false,
};
/** The themes differ only in their colors. */
const COLOR_OPTIONS: axe.RunOptions = {
  ...OPTIONS,
  runOnly: { type: 'rule', values: ['color-contrast', 'link-in-text-block'] },
};

/** The violations of WCAG 2.1 AA and of axe's best practices, in the light and the dark theme. */
export async function accessibilityViolations(page: Page): Promise<string[]> {
  // The debugger's evaluations are exempt from the content security policy, which stays in force for the page.
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  const dark = await violationsIn(page, 'dark', COLOR_OPTIONS);
  return [...(await violationsIn(page, 'light', OPTIONS)), ...dark];
}

async function violationsIn(
  page: Page,
  colorScheme: 'light' | 'dark',
  options: axe.RunOptions,
): Promise<string[]> {
  await page.emulateMedia({ colorScheme });
  // A color that is measured during a transition belongs to neither theme.
  await page.evaluate(`Promise.allSettled(document.getAnimations()
    .filter((animation) => animation.effect.getComputedTiming().endTime !== Infinity)
    .map((animation) => animation.finished))`);
  const violations = await page.evaluate<axe.Result[]>(
    `axe.run(${JSON.stringify(options)}).then((results) => results.violations)`,
  );
  return violations.flatMap(({ id, nodes }) =>
    nodes.map((node) => `${id} (${colorScheme}): ${node.html}\n${node.failureSummary}`),
  );
}
