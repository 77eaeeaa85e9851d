import { Column, Entity, JoinColumn, ManyToOne, PrimaryColumn, type Relation } from 'typeorm';
import type { RecordType } from './schemas.js';

@Entity('zones')
export class Zone {
  @PrimaryColumn('text') name: string;
  @Column('text') description: string;
}

/** All records with one name and type. A client replaces the whole set, so it can repeat any request safely. */
@Entity('record_sets')
export class RecordSet {
  @PrimaryColumn('text') zone: string;
  /** Relative to the zone, or `@` for the zone itself. */
  @PrimaryColumn('text') name: string;
  @PrimaryColumn('text') type: RecordType;
  @Column('simple-json') values: string[];

  @ManyToOne(() => Zone, { onDelete: 'CASCADE' })
  @JoinColumn({ name: 'zone' })
  parent?: Relation<Zone>;
}
