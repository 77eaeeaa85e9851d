/** An uploaded text. Its content is in the file store, under the same name. */
import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity({ name: 'documents' })
export class Document {
  @PrimaryColumn({ type: 'text' })
  name!: string;

  @Column({ type: 'integer' })
  bytes!: number;

  /** `null` until the queued job has counted them. */
  @Column({ type: 'integer', nullable: true })
  words!: number | null;

  /** The member that completed that job. */
  @Column({ name: 'counted_by', type: 'text', nullable: true })
  countedBy!: string | null;
}
