/**
 * LLM calls in a reproducible simulation. Agents ask in virtual time, a service calls the models, and responses are
 * recorded by request content.
 *
 * @example const service = new SimModelService(callModel);
 */

export { type CallModel, SimModelService } from './model-service.ts';
export {
  idOf,
  modelsShape,
  type SimModelSettings,
  type ThinkingAnswer,
  type ThinkingQuestion,
} from './question.ts';
export { readAnswers } from './recorded-answers.ts';
export { prepareQuestion, type SimThought, Thinker } from './thinker.ts';
