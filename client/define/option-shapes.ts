/** The schemas by which the library checks options. `client/thin/` derives its own from them. */
import { callShape } from './call-skills.ts';
import { approvalShape, broadcastShape, findShape } from './create-self.ts';
import { shape as agentShape } from './define-agent.ts';
import { skillShape } from './define-skill.ts';
import { shape as coalitionShape } from './form-coalition.ts';
import { shape as voteShape } from './hold-vote.ts';
import { llmShape, spendShape } from './llm/open-llm.ts';
import { mapShape } from './map-skill.ts';
import { offerShape } from './serve-handlers.ts';
import { claimOptions, depositOptions, queryShape, topicShape } from './shared-state.ts';

export const optionShapes = {
  agent: agentShape,
  skill: skillShape,
  find: findShape,
  call: callShape,
  map: mapShape,
  broadcast: broadcastShape,
  offer: offerShape,
  coalition: coalitionShape,
  vote: voteShape,
  approval: approvalShape,
  llm: llmShape,
  spend: spendShape,
  claim: claimOptions,
  belief: topicShape,
  query: queryShape,
  deposit: depositOptions.shape,
};
