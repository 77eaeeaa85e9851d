/** The vendor's names and choices, which the server writes into the page. */

export const PRODUCT_NAME = metaContent('application-name');
export const HAS_USERS = metaContent('has-users') === 'true';
export const HAS_SETUP = metaContent('has-setup') === 'true';
export const HAS_UPDATES = metaContent('has-updates') === 'true';
export const APPLICATION_PAGES_FIRST = metaContent('application-pages-first') === 'true';
/** Such as `pages/records`. Empty if the first page of the menu is the start page. */
export const START_ROUTE = metaContent('start-route');
const COMMAND_NAME = metaContent('command-name');

/** The framework always writes `microctl`. Replaces it with the name of the product's command line. */
export function withCommandName(text: string): string {
  return text.replace(/(?<![\w'"/-])microctl(?= |$)/g, () => COMMAND_NAME);
}

function metaContent(name: string): string {
  return document.querySelector<HTMLMetaElement>(`meta[name="${name}"]`)?.content ?? '';
}
