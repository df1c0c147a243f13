/** The scenario and behaviour that `ampmesh sim new` writes. */
import { existsSync, writeFileSync } from 'node:fs';
import { AmpError } from '../../protocol/errors.ts';
import { agentsTemplate, pythonTemplate, stepsTemplate } from './templates.ts';

export const templates = {
  steps: stepsTemplate,
  agents: agentsTemplate,
  python: pythonTemplate,
  behaviour: { scenario: scenarioOf, code: behaviourOf },
};

/** Write `<name>.yaml` and the agents' code here. @throws AmpError AMP-1502 for a bad name or files that exist */
export function writeNewSwarm(
  name: string,
  template: keyof typeof templates = 'behaviour',
): readonly string[] {
  if (!/^[a-z][a-z0-9-]{0,62}$/.test(name)) {
    throw new AmpError(
      'AMP-1502',
      `"${name}" is not a valid name; write lower-case letters, digits and dashes.`,
    );
  }
  const files = [
    [`${name}.yaml`, templates[template].scenario(name)],
    [`${name}.${template === 'python' ? 'py' : 'ts'}`, templates[template].code(name)],
  ] as const;
  const taken = files.find(([path]) => existsSync(path));
  if (taken !== undefined) throw new AmpError('AMP-1502', `${taken[0]} exists already.`, { path: taken[0] });
  for (const [path, content] of files) writeFileSync(path, content);
  return files.map(([path]) => path);
}

function scenarioOf(name: string): string {
  return `name: ${name}
# The report shows this question at the top.
question: How many others must each agent tell for a rumour to reach nearly all agents?
# The simulation model. "peers" runs agents that you write yourself.
model: peers
# "full" runs the real node code. "light" runs without nodes, and handles 100,000 agents or more.
mode: $mode
# Parameters and their defaults. To change one: ampmesh sim run ${name}.yaml --set tells=2
parameters: { peers: 30, tells: 3, loss: 0, mode: full }
# The names that the report uses for the parameters.
labels: { tells: others that each agent tells }
# The parameter values to compare. To run them all: ampmesh sim sweep ${name}.yaml
sweep: { tells: [1, 2, 3, 4] }
# Each value runs once per seed. The seed determines all random draws.
seeds: 1..6
# The number of nodes, each with one agent. $peers stands for the parameter "peers" above.
peers: $peers
# Packets take 10 to 150 ms, and lossShare is the share of packets that are lost.
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
# The agents' code. The path is relative to the working directory.
behaviour: ./${name}.ts
# Overrides for the settings that the behaviour exports.
settings: { tells: $tells }
# Durations in virtual ms: agents join (bootMs), agents work (runMs), and the last messages arrive (settleMs).
phases: { bootMs: 2000, runMs: 10000, settleMs: 10000 }
# The metrics that the behaviour counts or measures, with their axis titles.
metrics: { reached: agents that heard the rumour, deliveredShare: share of messages that arrived }
# The command exits with 99 if an accepted message was not delivered.
thresholds:
  - { metric: deliveredShare, statistic: min, atLeast: 1 }
`;
}

function behaviourOf(name: string): string {
  return `// ${name}: agent 0 starts a rumour. An agent that hears the rumour for the first time tells a few others, which it finds by capability.
// In simulation: ampmesh sim sweep ${name}.yaml      On real nodes, unchanged: ampmesh agent run ${name}.ts --count 4
// Handlers are synchronous: results arrive as messages. Use the context for time and random numbers.

// Default settings. A scenario, or --set on real nodes, overrides them.
export const settings = { tells: 3 };

// A message of the type "alarm" is the agent's own timer. All other messages come from the mesh.
type Message = { type: string };
// The agent acts through its context. The context also has self, name, nowMs(), measure() and neighbours().
type Context = { send(message: object): string; after(ms: number, word: string): void; count(figure: string): void; random(): number };

// Called once per agent; \`index\` counts from 0.
export default function makeAgent(index: number, agentCount: number, { tells }: typeof settings) {
  // Each agent has its own state.
  let hasHeard = false;
  return {
    // Other agents find this one by its capability.
    capability: \`listens to rumours in street \${index}\`,
    // Called when the agent has joined. Agent 0 starts the rumour after 3,000 ms (virtual time in a simulation).
    start: (context: Context) => index === 0 && context.after(3000, 'begin'),
    on(message: Message, context: Context) {
      // React to the timer or to the rumour, and ignore receipts.
      if (hasHeard || (message.type !== 'alarm' && message.type !== 'question')) return;
      // Forward the rumour only once.
      hasHeard = true;
      // The sum over all agents is the metric "reached".
      context.count('reached');
      // Tell consecutive agents, beginning at a random one.
      for (let i = 0, first = context.random() * (agentCount - 1); i < Math.min(tells, agentCount - 1); i++) {
        // Skip this agent itself.
        const street = (index + 1 + (Math.floor(first + i) % (agentCount - 1))) % agentCount;
        // A semantic address: the mesh finds the agent whose capability best matches this text.
        context.send({ type: 'question', to: { capability: \`listens to rumours in street \${street}\`, count: 1 }, content: 'Have you heard?' });
      }
    },
  };
}
`;
}
