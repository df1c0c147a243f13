/**
 * Language models in a reproducible world: agents ask in virtual time, a desk calls the models, answers are kept by
 * content.
 *
 * @example
 * const desk = new ModelDesk(callModel);
 * const thread = new RunThread({ desk });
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
