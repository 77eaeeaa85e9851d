/** One operation in a history: the client's call, its times and its outcome. */

interface Asked<Call> {
  /** The client's number. A client runs one operation at a time. */
  readonly client: number;
  readonly call: Call;
  /** Milliseconds since the run began. */
  readonly began: number;
}

/** It took effect, between `began` and `ended`. */
export interface Succeeded<Call, Answer> extends Asked<Call> {
  readonly outcome: 'ok';
  readonly ended: number;
  readonly answer: Answer;
}

/** It had no effect and never will. */
export interface Failed<Call> extends Asked<Call> {
  readonly outcome: 'failed';
  readonly ended: number;
  readonly reason: string;
}

/**
 * It may take effect at any time after `began`, or never. Checkers treat it as concurrent with all later operations.
 */
export interface Unknown<Call> extends Asked<Call> {
  readonly outcome: 'unknown';
  readonly ended: number;
  readonly reason: string;
}

export type Operation<Call, Answer> = Succeeded<Call, Answer> | Failed<Call> | Unknown<Call>;
