/** The totals of all documents, as one run of the scheduled job found them. */
import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

@Entity({ name: 'document_summaries' })
export class Summary {
  @PrimaryGeneratedColumn()
  id!: number;

  /** The planned time of the run. */
  @Column({ name: 'scheduled_for', type: 'datetime' })
  scheduledFor!: Date;

  @Column({ type: 'integer' })
  documents!: number;

  @Column({ type: 'integer' })
  words!: number;
}
