/** Explains the state of formation to an operator: whom this machine waits for, why, and what to do. Pure. */
import { describeSchema } from '../../database/tables/schema-versions.js';
import { shellWord } from '../../protocol/operator-input/typed-word.js';
import type { ParsedFormation } from '../../settings/formation-settings.js';
import type { ClusterSize } from './decide-admission.js';
import type { FounderContact, Obstacle, Self } from './decide-formation.js';
import type { Explanation, FormationFinding } from './formation-status.js';

const RESET = '"microctl formation reset"';
const ASK_THERE = 'if this persists, run "microctl doctor" there';

/** Explains why a machine is not in a cluster. */
export function describeWaiting(
  self: Self,
  { founders }: Pick<ParsedFormation, 'founders'>,
  obstacles: readonly Obstacle[],
): Explanation {
  const { name, standing } = self;
  const admit = `"microctl formation admit ${shellWord(name)}"`;
  if (obstacles.some(({ kind }) => kind === 'removed')) {
    return {
      problem: `${name} was removed from the cluster, and does not join it again by itself`,
      repair: `to let it join, run ${admit} on a member`,
    };
  }
  if (obstacles.some(({ kind }) => kind === 'name-taken')) {
    return {
      problem: `The cluster already has a member named ${name}`,
      repair: `if this machine replaces it or has lost its disk, run "microctl cluster remove ${shellWord(name)} --force" and then ${admit} on a member; otherwise give this machine another name`,
    };
  }
  const isFounder = founders.some((founder) => founder.name === name);
  let start = isFounder
    ? 'Waiting to form or join a cluster'
    : `Waiting to join a cluster (${name} is not a founder)`;
  if (standing.kind === 'former')
    start = 'Waiting for the cluster that this machine was a member of';
  if (standing.kind === 'join-only') start = 'Waiting to join a cluster in join-only mode';
  return summarize(
    start,
    obstacles.map((obstacle) => describeObstacle(self, obstacle)),
  );
}

/**
 * Explains why a new cluster is not ready.
 *
 * @param missing the founders that are not members yet
 */
export function describeIncomplete(
  self: Self,
  size: ClusterSize,
  expected: ClusterSize,
  missing: readonly FounderContact[],
): Explanation {
  const unit = size.members < expected.members ? 'members' : 'voters';
  const start = `The new cluster has ${size[unit]} of ${expected[unit]} ${unit}`;
  const reasons = missing.map(({ founder, contact }) =>
    contact.kind === 'answered'
      ? {
          problem: `${founder.name} has not joined yet`,
          repair: ASK_THERE,
        }
      : describeObstacle(self, { founder, ...contact }),
  );
  return summarize(start, reasons);
}

/** What a member finds wrong with the founders' answers. Other checks of the doctor report unreachable members. */
export function findingsAbout(self: Self, contacts: readonly FounderContact[]): FormationFinding[] {
  const { standing } = self;
  return contacts.flatMap(({ founder, contact }): FormationFinding[] => {
    if (contact.kind === 'wrong-secret') {
      return [{ severity: 'warning', ...describeObstacle(self, { founder, ...contact }) }];
    }
    if (contact.kind !== 'answered' || standing.kind !== 'member') return [];
    const other = contact.answer.standing;
    if (other.kind !== 'member' || other.cluster === standing.cluster) return [];
    return [
      {
        severity: 'critical',
        problem: `There are two clusters: this member belongs to ${standing.cluster}, and ${founder.name} at ${founder.address} to ${other.cluster}`,
        repair:
          'clusters never merge, so back up both and choose one; stop each member of the other, empty its state directory, and start it in join-only mode',
      },
    ];
  });
}

function summarize(start: string, reasons: readonly Explanation[]): Explanation {
  const problems = reasons.map(({ problem }) => problem).join('; ');
  return {
    problem: reasons.length === 0 ? start : `${start}: ${problems}`,
    repair: [...new Set(reasons.map(({ repair }) => repair))].join('; '),
  };
}

function describeObstacle(self: Self, obstacle: Obstacle): Explanation {
  const { name, address } = obstacle.founder;
  const at = `${name} at ${address}`;
  switch (obstacle.kind) {
    case 'unreachable':
      return {
        problem: `${at} is unreachable (${obstacle.reason})`,
        repair: 'start the daemon on every founder, and check the addresses and firewalls',
      };
    case 'wrong-secret':
      return {
        problem: `${at} has a different secret`,
        repair:
          'copy the same secret file to every machine, and check that no proxy between them terminates TLS',
      };
    case 'no-formation':
      return {
        problem: `${at} does not take part in formation`,
        repair: `check the address of ${name}, and give it the same release, founders and secret`,
      };
    case 'other-name':
      return {
        problem: `the machine at ${address} is named ${obstacle.answer.name}, not ${name}`,
        repair: 'give each founder the name that the list has for its address',
      };
    case 'other-list':
      return {
        problem: `${name} has a different list of founders (${obstacle.answer.founders})`,
        repair: `give every machine the same list; this machine has ${self.founders}`,
      };
    case 'other-release':
      return {
        problem: `${name} runs a different release (version ${obstacle.answer.version}, ${describeRelease(obstacle.answer)})`,
        repair: `install the same release on every machine; this machine runs version ${self.version}, ${describeRelease(self)}`,
      };
    case 'other-cluster':
      return {
        problem: `${name} belongs to the cluster ${clusterOf(obstacle.answer)}`,
        repair:
          self.standing.kind === 'former'
            ? `this machine belonged to ${self.standing.cluster}; to let it join another cluster, run ${RESET} here`
            : 'the founders are in different clusters; run "microctl doctor" on one of them',
      };
    case 'other-promise':
      return {
        problem: `${name} has agreed to a bootstrap by a machine that has since lost its disk or was replaced, or before a founder's witness setting changed`,
        repair: `if no member of that cluster is left, run ${RESET} on ${name}`,
      };
    case 'former':
      return {
        problem: `${name} was removed from a cluster`,
        repair: `start that cluster's members and list them as founders; if the cluster no longer exists, run ${RESET} on ${name}`,
      };
    case 'join-only':
      return {
        problem: `${name} is in join-only mode`,
        repair:
          "start the cluster's members; to form a new cluster, turn join-only mode off on every founder",
      };
    case 'later':
      return { problem: `${name} cannot admit it yet (${obstacle.reason})`, repair: ASK_THERE };
    case 'no-cluster':
      return { problem: `${name} has not bootstrapped yet`, repair: ASK_THERE };
    case 'only-witnesses':
      return {
        problem: `${name} is a witness`,
        repair:
          'a witness does not bootstrap, so restart at least one founder without --witness or MICROCLUSTER_WITNESS',
      };
    case 'busy':
    case 'removed':
    case 'name-taken':
      return { problem: `${name} is starting, joining or stopping`, repair: ASK_THERE };
  }
}

/** Machines of all releases compare the text of `release`, so only its display can change. */
function describeRelease({ release }: Self): string {
  return release.replace(/^schema (\d+)\/(\d+)/, (_all, internal: string, external: string) =>
    describeSchema({ internal: Number(internal), external: Number(external) }),
  );
}

function clusterOf({ standing }: Self): string {
  return 'cluster' in standing ? standing.cluster : '';
}
