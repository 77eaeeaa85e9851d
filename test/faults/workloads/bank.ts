/** Transfers between accounts, as transactions, batches and optimistic transactions, and reads of all balances. */
import { z } from 'zod';
import {
  checkBank,
  type BankResult,
  type BankCall,
  type BankRules,
  type TransferForm,
} from '../checkers/bank.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { type Clock, RecordedWorkload } from './workload.js';

/** The accounts and their total match the application's migration. */
interface Bank extends BankRules {
  readonly name: string;
  readonly forms: readonly TransferForm[];
  readonly maxAmount: number;
}

export const BANK: Bank = {
  name: 'bank',
  accounts: 5,
  total: 500,
  maxAmount: 100,
  forms: ['transaction', 'transaction', 'batch', 'reading-batch'],
};

export const JOINT_BANK: Bank = {
  name: 'optimistic',
  accounts: 16,
  total: 400,
  isJoint: true,
  maxAmount: 50,
  forms: ['added-writes', 'added-writes', 'added-writes', 'direct-write'],
};

const resultSchema = z.union([
  z.array(z.number()),
  z.object({
    isAccepted: z.boolean(),
    after: z.number().optional(),
    hasOverlapped: z.boolean().optional(),
    attempts: z.number().optional(),
  }),
]);

export class BankWorkload extends RecordedWorkload<BankCall, BankResult> {
  readonly name: string;
  override readonly clientFactor = 3;
  private nextId = 1;

  constructor(
    clock: Clock,
    private readonly bank: Bank,
  ) {
    super(clock);
    this.name = bank.name;
  }

  async act(session: Session, random: Random): Promise<void> {
    const [from = 0, to = 1] = random.shuffled([...Array(this.bank.accounts).keys()]);
    const form = random.pick(this.bank.forms);
    // Any balance covers 0, so a rejection of that amount belongs to another transfer.
    const amount = random.fraction() < 0.1 ? 0 : random.integer(1, this.bank.maxAmount);
    const id = this.nextId;
    this.nextId += 1;
    const call: BankCall =
      random.fraction() < 0.4 ? { kind: 'read' } : { kind: 'transfer', form, id, from, to, amount };
    await this.send(session, call);
  }

  async finish(session: Session): Promise<void> {
    for (const kind of ['read', 'ledger'] as const) {
      const operation = await this.send(session, { kind });
      if (operation.outcome !== 'ok') throw new Error(operation.reason);
    }
  }

  check(): Verdict {
    return checkBank(this.history, this.bank);
  }

  private send(session: Session, call: BankCall) {
    return this.perform(session, call, { path: this.name, body: call }, (it) =>
      resultSchema.parse(it),
    );
  }
}
