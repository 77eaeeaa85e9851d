import { Column, Entity, JoinColumn, ManyToOne, PrimaryColumn, type Relation } from 'typeorm';

@Entity('users')
export class User {
  @PrimaryColumn('text') name: string;
  /** Also the user's preset of scopes in the console. */
  @Column('text') role: 'admin' | 'viewer';
  @Column('text', { select: false }) passwordHash: string;
}

@Entity('sessions')
export class Session {
  @PrimaryColumn('text') tokenHash: string;
  /** In Unix milliseconds. */
  @Column('integer') expiresAt: number;

  @ManyToOne(() => User, { nullable: false, onDelete: 'CASCADE' })
  @JoinColumn({ name: 'user' })
  user: Relation<User>;
}
