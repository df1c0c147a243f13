/** What a requester knows about the agents that bid: the input of the selection policy and of the vote's plan. */

/** How often an agent's answers to similar requests were right. `discovery/learning/quality.ts` computes it. */
export interface Quality {
  /** The estimated share of right answers. Without evidence it is 0.5. */
  readonly mean: number;
  /** The number of judged answers that the estimate is worth, after their decay. */
  readonly evidence: number;
  /** The same share over all subjects. */
  readonly overall: number;
  /** The number of known answers, ratings, corrections and checks behind `overall`. */
  readonly proof: number;
}

export const unknownQuality: Quality = { mean: 0.5, evidence: 0, overall: 0.5, proof: 0 };
/** The estimate of an unknown agent, 0.5, weighs as much as this many judged answers. */
export const priorStrength = 4;

/** An agent is proven once `proof` reaches this. */
export const provenMin = 10;

/** With fewer judged questions, a replay or a calibration would mostly measure chance. */
export const judgedMin = 30;

export interface Candidate {
  readonly name: string;
  /** How well its capability, instructions or documents match the request, from 0 to about 1. */
  readonly match: number;
  readonly quality: Quality;
  /** The mean price per million tokens; 0 for a free model. */
  readonly price: number;
  /** The LLM calls that it is running or has queued. */
  readonly load: number;
  /** The share of the attached files that it can read; 0 without files. */
  readonly reads: number;
  /** Equal for agents that call the same LLM. */
  readonly model?: string | undefined;
  /** A random number from 0 to 1, drawn for this agent and request. */
  readonly lot: number;
}

/** A candidate of which only the record is known. */
export function toCandidate(quality: Quality, lot = 0): Candidate {
  return { name: '', match: 0, price: 0, load: 0, reads: 0, quality, lot };
}

/** One judged question that some of the candidates answered. Both lists have an entry for each candidate. */
export interface JudgedQuestion {
  readonly weight: number;
  /** A number that equal answers share. -1: the candidate gave no final answer. `null`: it was not asked. */
  readonly answers: readonly (number | null)[];
  /** From 0 to 1, or `null` if unknown. */
  readonly scores: readonly (number | null)[];
  /** Set in a task with fixed labels. `answers` are then their positions in alphabetical order. */
  readonly labelCount?: number;
  /** The question belongs to another task than the request, so it says nothing about the confidence. */
  readonly isForeign?: boolean;
}
