/** Transfers between accounts, as transactions and as batches, and reads of all balances. */
import { z } from 'zod';
import { checkBank, type BankResult, type BankCall } from '../checkers/bank.js';
import type { Verdict } from '../checkers/violation.js';
import type { Random } from '../random.js';
import type { Session } from './session.js';
import { RecordedWorkload } from './workload.js';

/** These match the application's migration. */
const ACCOUNTS = 5;
const BALANCE = 100;
const FORMS = ['transaction', 'transaction', 'batch', 'reading-batch'] as const;

const resultSchema = z.union([
  z.array(z.number()),
  z.object({
    isAccepted: z.boolean(),
    after: z.number().optional(),
    hasOverlapped: z.boolean().optional(),
  }),
]);

export class BankWorkload extends RecordedWorkload<BankCall, BankResult> {
  readonly name = 'bank';
  override readonly clientFactor = 3;
  private nextId = 1;

  async act(session: Session, random: Random): Promise<void> {
    const [from = 0, to = 1] = random.shuffled([...Array(ACCOUNTS).keys()]);
    const form = random.pick(FORMS);
    // Any balance covers 0, so a rejection of that amount belongs to another transfer.
    const amount = random.fraction() < 0.1 ? 0 : random.integer(1, BALANCE);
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
    return checkBank(this.history, { accounts: ACCOUNTS, total: ACCOUNTS * BALANCE });
  }

  private send(session: Session, call: BankCall) {
    return this.perform(session, call, { path: 'bank', body: call }, (it) =>
      resultSchema.parse(it),
    );
  }
}
