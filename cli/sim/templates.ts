/** The scenario and the code that `ampmesh sim new --template` writes for the two forms of the guide. */

export interface Template {
  scenario(name: string): string;
  code(name: string): string;
}

export const stepsTemplate: Template = {
  scenario: (name) => `name: ${name}
question: Do LLM agents agree sooner on a denser graph?
# "peers" runs agents that you write yourself.
model: peers
# Defaults. To change one: ampmesh sim run ${name}.yaml --set llm=llama3.2
parameters: { degree: 2, url: http://127.0.0.1:11434/v1, llm: qwen3 }
# Each value runs once per seed: ampmesh sim sweep ${name}.yaml
sweep: { degree: [2, 4] }
seeds: 1..6
# The number of agents, their graph, and the number of rounds.
peers: 8
topology: { kind: small-world, degree: $degree, rewiredShare: 0.2 }
steps: 4
# All agents act at once, and their messages arrive at the end of the round.
activation: simultaneous
behaviour: ./${name}.ts
# Overrides the settings that the code exports.
settings: { topic: Cars should be banned from the old town. }
# Any OpenAI-compatible server. One command makes at most callsMax calls, and records them in ${name}.answers.jsonl.
languageModels: { default: { url: $url, name: $llm, temperature: 1, callsMax: 1000 } }
metrics: { spread: highest minus lowest opinion, opinion: mean opinion from 1 to 5 }
`,
  code: (
    name,
  ) => `// ${name}: in each round, an agent reads its neighbours' arguments, states its opinion, and replies.
import type { ChatMessage, StepContext, StepObserverContext } from 'ampmesh/client';
import { z } from 'zod';

export const settings = { topic: '' };
const schema = z.object({ argument: z.string().max(200), opinion: z.int().min(1).max(5) });

// Called once per agent. Its variables are the agent's memory.
export default function makeAgent(index: number, agentCount: number, { topic }: typeof settings) {
  const system = \`You are a \${index % 2 ? 'shop owner' : 'cyclist'}. Discuss: \${topic}\`;
  const history: ChatMessage[] = [];
  const inbox: string[] = [];
  return {
    // Called once per round. The LLM calls of all agents run at the same time.
    async step(context: StepContext) {
      const prompt = \`\${inbox.splice(0).join('\\n')}\\nReply in JSON with a short argument, and your opinion from 1 (against) to 5 (for).\`;
      const reply = await context.llm(prompt, { system, history, schema, maxTokens: 500 });
      history.push({ role: 'user', content: prompt }, { role: 'assistant', content: JSON.stringify(reply) });
      context.measure('opinion', reply.opinion);
      context.broadcast(reply.argument);
    },
    // Called for each message from a neighbour.
    on({ from, content }: { from: number; content: string }) {
      inbox.push(\`Neighbour \${from}: \${content}\`);
    },
  };
}

// Called before the first round and after each, for metrics of the whole society.
export function observe({ valuesOf, measure }: StepObserverContext) {
  const opinions = valuesOf('opinion').filter((opinion) => opinion !== null);
  if (opinions.length > 0) measure('spread', Math.max(...opinions) - Math.min(...opinions));
}
`,
};

export const agentsTemplate: Template = {
  scenario: (name) => `name: ${name}
question: How much does packet loss delay a vote?
# "peers" runs agents that you write yourself.
model: peers
parameters: { loss: 0 }
# Each value runs once per seed: ampmesh sim sweep ${name}.yaml
sweep: { loss: [0, 0.2] }
seeds: 1..6
# The number of nodes. Each runs the real node code, and the agents are spread over them.
peers: 4
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
program: ./${name}.ts
# Virtual ms: nodes start (bootMs), and agents work (runMs). Their onStart runs after 5 s.
phases: { bootMs: 1000, runMs: 40000, settleMs: 0 }
# With this line, agents can call self.llm(prompt):
# languageModels: { default: { url: http://127.0.0.1:11434/v1, name: qwen3, temperature: 1 } }
metrics: { voteMs: time until the outcome, approved: 1 when the outcome is yes }
`,
  code: (
    name,
  ) => `// ${name}: a chair finds reviewers and lets them vote. On real nodes, unchanged: ampmesh agent dev ${name}.ts
import { defineAgent, defineSkill } from 'ampmesh';

const review = defineSkill({ name: 'review', description: 'Reviews a proposal' });

// In a simulation, Math.random() comes from the seed, and Date.now() is virtual time.
export const reviewers = ['ada', 'bo', 'cy'].map((name) =>
  defineAgent({
    name,
    skills: [review.handle(() => 'Looks good')],
    onBallot: () => (Math.random() < 0.7 ? 'yes' : 'no'),
  }),
);

export const chair = defineAgent({
  name: 'chair',
  async onStart(self) {
    const voters = await self.find('reviews a proposal', { count: 3 });
    const startMs = Date.now();
    const { outcome } = await self.decide({ question: 'Release today?', options: ['yes', 'no'], voters });
    self.measure('voteMs', Date.now() - startMs);
    self.measure('approved', Number(outcome === 'yes'));
  },
});
`,
};

export const pythonTemplate: Template = {
  scenario: (name) => `name: ${name}
question: How much does packet loss delay a vote?
# "peers" runs agents that you write yourself.
model: peers
parameters: { loss: 0, reviewers: 3 }
# Each value runs once per seed: ampmesh sim sweep ${name}.yaml
sweep: { loss: [0, 0.2] }
seeds: 1..6
# The number of nodes. Each runs the real node code, and the agents are spread over them.
peers: 4
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
program: ./${name}.py
settings: { reviewers: $reviewers }
# Virtual ms: nodes start (bootMs), and agents work (runMs). Their on_start runs after 5 s.
phases: { bootMs: 1000, runMs: 40000, settleMs: 0 }
# With this line, or with study.script_llm(function), agents can call agent.llm(prompt):
# languageModels: { default: { url: http://127.0.0.1:11434/v1, name: qwen3, temperature: 1 } }
metrics: { voteMs: time until the outcome, approved: 1 when the outcome is yes }
`,
  code: (
    name,
  ) => `"""A chair finds reviewers and lets them vote. On real nodes, unchanged: ampmesh agent dev ${name}.py"""

import random
import time

from ampmesh import Agent, study

# The scenario's settings replace these defaults.
settings = study.settings(reviewers=3)


def define_reviewer(name):
    reviewer = Agent(name, description="Reviews a proposal")
    # In a simulation, random numbers come from the seed, and time is virtual.
    reviewer.on_ballot(lambda ballot: "yes" if random.random() < 0.7 else "no")
    return reviewer


reviewers = [define_reviewer(f"reviewer{at}") for at in range(settings["reviewers"])]
chair = Agent("chair")


@chair.on_start
async def hold_vote():
    voters = await chair.find("reviews a proposal", count=len(reviewers))
    began = time.time()
    decision = await chair.decide("Release today?", ["yes", "no"], voters=voters)

    # To see this line: ampmesh sim run ${name}.yaml --seed 1 --timeline
    print("The outcome is", decision.outcome)
    study.measure("voteMs", 1000 * (time.time() - began))
    study.measure("approved", decision.outcome == "yes")
`,
};
