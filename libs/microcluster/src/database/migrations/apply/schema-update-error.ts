/** The error for a schema that could not be migrated to this release's version (protocol.md, "Schema versions"). */
import { errorMessage } from '../../../errors/causes.js';
import type { SchemaKind } from '../../tables/schema-versions.js';

/** A migration failed or is impossible. Its transaction was rolled back. */
export class SchemaUpdateError extends Error {
  override readonly name = 'SchemaUpdateError';
  /** The HTTP status of the response, if a request triggered the migration. */
  readonly status = 500;

  private constructor(
    message: string,
    /** Whether the migration is the framework's (`internal`) or belongs to the application or a feature (`external`). */
    readonly kind: SchemaKind,
    /** The version of the migration that failed, or the version that the database has. */
    readonly version: number,
    /** True if the migration ran and failed. False if the database is newer than this release. */
    readonly wasTried: boolean,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }

  /** Migration `version` failed. */
  static failed(
    kind: SchemaKind,
    version: number,
    label: string,
    cause: unknown,
  ): SchemaUpdateError {
    const reason = errorMessage(cause);
    const message = `Failed to apply update ${version}: ${reason} (${label}); nothing was changed, so start the previous release, or fix the data or the migration`;
    return new SchemaUpdateError(message, kind, version, true, { cause });
  }

  /** A feature has found a problem in the result of the migrations up to `version`. */
  static incomplete(version: number, problem: string): SchemaUpdateError {
    const message = `This release would not work after its migrations, so nothing was changed. ${problem}`;
    return new SchemaUpdateError(message, 'external', version, true);
  }

  /** The database has migrations that this release does not know. */
  static tooNew(
    kind: SchemaKind,
    actual: number,
    expected: number,
    label: string = kind,
  ): SchemaUpdateError {
    const message = `Schema version ${actual} is more recent than expected ${expected} (${label}); start a newer release of this program`;
    return new SchemaUpdateError(message, kind, actual, false);
  }
}
