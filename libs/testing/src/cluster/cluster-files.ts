/** The logs and state of a cluster's members. They are removed at the end, unless something has failed. */
import { errorMessage } from '@microcluster/dqlite/internal/thrown';
import { keepTemporaryDirectory, removeTemporaryDirectory } from '../temporary-directory.js';
import type { ClusterMember } from './cluster-member.js';

/** The number of log lines per member that an error includes. */
const SHOWN_LINES = 15;
/** Set this variable to keep the logs and state of every cluster. */
const KEEP_VARIABLE = 'MICROCLUSTER_KEEP_TEST_FILES';

export class ClusterFiles {
  private isKept = process.env[KEEP_VARIABLE] !== undefined;

  constructor(
    /** Holds the members' state directories and logs. */
    readonly directory: string,
    private readonly members: readonly ClusterMember[],
  ) {}

  /** Keeps the files for inspection. */
  keep(): void {
    this.isKept = true;
  }

  /** Keeps the files, and adds the end of each member's log to the error message. */
  explain(error: unknown): Error {
    if (error instanceof TestClusterError) return error;
    this.keep();
    const logs = this.members.map(
      (member) => `--- ${member.name} (${member.state})\n${member.logs(SHOWN_LINES)}`,
    );
    const message = errorMessage(error);
    return new TestClusterError(
      `${message}\n\nLogs and state of the members are in ${this.directory}\n${logs.join('\n')}`,
      { cause: error },
    );
  }

  /** Removes the files, or prints their location if they are kept. */
  async close(): Promise<void> {
    if (this.isKept) {
      keepTemporaryDirectory(this.directory);
      process.stderr.write(`Logs and state of the test cluster are kept in ${this.directory}\n`);
    } else {
      await removeTemporaryDirectory(this.directory);
    }
  }
}

/** An error that already includes the logs. */
class TestClusterError extends Error {
  override readonly name = 'TestClusterError';
}
