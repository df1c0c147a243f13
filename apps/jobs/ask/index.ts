/**
 * Asks the mesh. `ask.ts` lists the stages, and each stage has the file of its name.
 *
 * @example console.log(composeAnswer(await ask(agent, { query: 'When can Acme cancel?' })).text);
 */
export { ask, askOrRecall, askVia, attachedRunner } from './ask.ts';
export { learnFrom } from './learn.ts';
export { retrieve } from './retrieve.ts';
export type { RoutedInit, Runner, RunnerEvent } from './runner.ts';
export { type JobHandle, startJob } from './start-job.ts';
export { streamAnswer } from './stream-answer.ts';
