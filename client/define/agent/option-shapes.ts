/** The schemas by which the library checks options. `client/thin/` derives its own from them. */

import { shape as coalitionShape } from '../auction/form-coalition.ts';
import { callShape } from '../calling/call-skills.ts';
import { mapShape } from '../calling/map-skill.ts';
import {
  beliefWaitShape,
  claimOptions,
  depositOptions,
  queryShape,
  topicShape,
} from '../graph/shared-state.ts';
import { offerShape } from '../handlers/serve-handlers.ts';
import { llmShape, spendShape } from '../llm/open-llm.ts';
import { skillShape } from '../skills/define-skill.ts';
import { shape as voteShape } from '../votes/hold-vote.ts';
import { approvalShape, broadcastShape, findShape } from './create-self.ts';
import { shape as agentShape } from './define-agent.ts';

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
  belief: { ...topicShape, ...beliefWaitShape },
  query: queryShape,
  deposit: depositOptions.shape,
};
