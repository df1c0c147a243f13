/** What `ampmesh sim new` writes: a scenario, and a behaviour that runs as it is. */
import { existsSync, writeFileSync } from 'node:fs';
import { AmpError } from '../../protocol/errors.ts';

/** Write `<name>.yaml` and `<name>.ts` here. @throws AmpError AMP-1502 for a bad name or files that exist */
export function writeNewSwarm(name: string): readonly string[] {
  if (!/^[a-z][a-z0-9-]{0,62}$/.test(name))
    throw new AmpError(
      'AMP-1502',
      `"${name}" is not a valid name; write lower-case letters, digits and dashes.`,
    );
  const files = [
    [`${name}.yaml`, scenarioOf(name)],
    [`${name}.ts`, behaviourOf(name)],
  ] as const;
  const taken = files.find(([path]) => existsSync(path));
  if (taken !== undefined) throw new AmpError('AMP-1502', `${taken[0]} exists already.`, { path: taken[0] });
  for (const [path, content] of files) writeFileSync(path, content);
  return files.map(([path]) => path);
}

function scenarioOf(name: string): string {
  return `name: ${name}
# What the experiment is to answer; it heads the report.
question: How many must each agent tell, so that a rumour reaches nearly all?
# Full peers: the code that ships. Others: ampmesh sim list
model: peers
# What --set may change: ampmesh sim run ${name}.yaml --set tells=2
parameters: { peers: 30, tells: 3, loss: 0 }
# Words for them, where plots and sentences name them.
labels: { tells: others that each agent tells }
# Runs each of these, with a plot: ampmesh sim sweep ${name}.yaml
sweep: { tells: [1, 2, 3, 4] }
# Each point is run with five seeds; a seed decides everything that chance decides.
seeds: 1..6
# One agent on each peer; $peers is the parameter from above.
peers: $peers
# Packets take 10 to 150 ms, and this share of them is lost.
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
# What every agent does; the path counts from where you run the command.
behaviour: ./${name}.ts
# What the behaviour exports as settings, with other values.
settings: { tells: $tells }
# Virtual ms: nodes start and agents join, then work, then quiet in which all must arrive.
phases: { bootMs: 2000, runMs: 10000, settleMs: 10000 }
# Whatever the behaviour counts or measures, and what the words mean; more: ampmesh sim list --json
metrics: { reached: agents that heard the rumour, handedShare: share of messages that arrived }
# When the experiment fails, with exit code 99: a message that was accepted and not handed out.
thresholds:
  - { metric: handedShare, statistic: min, atLeast: 1 }
`;
}

function behaviourOf(name: string): string {
  return `// ${name}: agent 0 starts a rumour; whoever hears it for the first time tells a few others, found by what they do.
// In simulation: ampmesh sim sweep ${name}.yaml      On real nodes, unchanged: ampmesh agent run ${name}.ts --count 4
// A behaviour never waits: what it asks for comes back as a message. Time and chance are the context's.

// What a scenario may vary, or --set on real nodes; here with what holds otherwise.
export const settings = { tells: 3 };

// What an agent hears: "alarm" is its own, anything else came from the mesh.
type Message = { type: string };
// What an agent can do; there are also self, name, nowMs(), measure() and neighbours().
type Context = { send(message: object): string; after(ms: number, word: string): void; count(figure: string): void; random(): number };

// Called once per agent; \`index\` counts from 0.
export default function makeAgent(index: number, agentCount: number, { tells }: typeof settings) {
  // What this agent remembers: each has its own.
  let hasHeard = false;
  return {
    // What the agent announces, and others find it by.
    capability: \`listens to rumours in street \${index}\`,
    // The agent has joined. The first one speaks after 3,000 ms: virtual in a simulation, real on real nodes.
    start: (context: Context) => index === 0 && context.after(3000, 'begin'),
    on(message: Message, context: Context) {
      // The alarm rings, or somebody tells us what is news. Receipts come too.
      if (hasHeard || (message.type !== 'alarm' && message.type !== 'question')) return;
      // Once is enough.
      hasHeard = true;
      // All agents together make the metric "reached".
      context.count('reached');
      // As many others as the settings say, from a random one on.
      for (let i = 0, first = context.random() * (agentCount - 1); i < Math.min(tells, agentCount - 1); i++) {
        // Nobody tells itself.
        const street = (index + 1 + (Math.floor(first + i) % (agentCount - 1))) % agentCount;
        // A semantic address: the mesh finds the agent whose capability says this.
        context.send({ type: 'question', to: { capability: \`listens to rumours in street \${street}\`, count: 1 }, content: 'Have you heard?' });
      }
    },
  };
}
`;
}
