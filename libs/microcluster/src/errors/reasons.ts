/** What a caller can act on, where the code of an error says no more than its status. */

/** Append-only: programs look for these names. Each with what helps. */
export const ERROR_REASONS = {
  NO_LEADER: 'No member leads the cluster at the moment: try again in a few seconds',
  MEMBERS_UNREACHABLE:
    'Too few members can be reached, and nothing was changed: start more of them',
  UPGRADE_IN_PROGRESS: 'The cluster waits for members of the release before: finish the upgrade',
  RELEASE_DIFFERS:
    'The member has another schema or other API extensions than the cluster: install the same release',
  ALREADY_INITIALISED: 'The daemon belongs to a cluster already, or is on its way into one',
  TOKEN_FOR_ANOTHER_NAME: 'The join token was issued for another name: join by that name',
  ADDRESS_TAKEN: 'Another member has this address: choose another one, or remove that member first',
  CLOCKS_DIFFER: 'The clock of the joining machine is wrong, or that of the cluster: set it',
  OUTCOME_UNKNOWN: 'The request may or may not have taken effect: check before you retry it',
} as const;

/** One of {@link ERROR_REASONS}. */
export type ErrorReason = keyof typeof ERROR_REASONS;
