/** Builds the metadata of entities for a database that they were not written for. */
import { DataSource } from 'typeorm';

/** Accepts column types that its database lacks, so that the caller can replace them. */
export class UnvalidatedDataSource extends DataSource {
  protected override async buildMetadatas(): Promise<void> {
    try {
      await super.buildMetadatas();
    } catch (error) {
      // Ignore a validation error, because TypeORM has already assigned the metadata.
      if (this.entityMetadatas.length === 0) throw error;
    }
  }
}
