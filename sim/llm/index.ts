/**
 * LLM calls in a reproducible simulation. Agents ask in virtual time, a service calls the models, and responses are
 * recorded by request content.
 *
 * @example const service = new SimModelService(callModel);
 */

export { type CallModel, SimModelService } from './model-service.ts';
export { type CallUsage, modelsShape, type SimModelSettings } from './model-settings.ts';
export { deriveSampleSeed, Sampler } from './sampler.ts';
export { CallFailure, type SimThought, Thinker, toolsModel } from './thinker.ts';
export { measureCall, type TranscriptCall } from './transcript.ts';
