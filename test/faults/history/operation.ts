/** One operation in a history: the client's call, its times and its outcome. */

interface Invocation<Call> {
  /** The client's number. A client runs one operation at a time. */
  readonly client: number;
  readonly call: Call;
  /** Milliseconds since the run began. */
  readonly began: number;
}

/** It took effect, between `began` and `ended`. */
export interface Succeeded<Call, Result> extends Invocation<Call> {
  readonly outcome: 'ok';
  readonly ended: number;
  readonly result: Result;
}

/** It had no effect and never will. */
export interface Failed<Call> extends Invocation<Call> {
  readonly outcome: 'failed';
  readonly ended: number;
  readonly reason: string;
}

/**
 * It may take effect at any time after `began`, or never. Checkers treat it as concurrent with all later operations.
 */
export interface Unknown<Call> extends Invocation<Call> {
  readonly outcome: 'unknown';
  readonly ended: number;
  readonly reason: string;
}

export type Operation<Call, Result> = Succeeded<Call, Result> | Failed<Call> | Unknown<Call>;
