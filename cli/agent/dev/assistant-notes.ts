/** The `AGENTS.md` of a new project, which coding assistants read. It is committed, so it has no path of this machine. */
import type { Language } from '../../../apps/launch/host/host-protocol.ts';

const typescript = {
  layout: `\`agents.ts\` exports the agents, and \`agents.test.ts\` tests them on simulated nodes with \`testMesh\` of \`ampmesh/testing\`.
Import \`defineAgent\` and \`defineSkill\` from \`ampmesh\`, and write schemas with zod. Node.js runs the files without a build,
so relative imports end in \`.ts\`, and enums are not allowed. The package's declaration files document every method of \`Self\`.`,
  test: 'npm test',
  self: 'self',
  formCoalition: 'formCoalition',
  readOnly: 'readOnly: true',
  sharing:
    'Use the `self` that a handler is given, and create tools and model clients in the handler. Keep none of them for other handlers.',
};

const python = {
  layout: `\`app.py\` defines the agents at its top level, and \`test_app.py\` tests them with the pytest fixture \`mesh\`.
Import \`Agent\` and \`Skill\` from \`ampmesh\`, and write schemas as pydantic models. Only an \`async\` handler can use the agent's
methods. The docstrings of \`Agent\` document each of them.`,
  test: '.venv/bin/pytest',
  self: 'agent',
  formCoalition: 'form_coalition',
  readOnly: 'read_only=True',
  sharing: 'Code that a shared queue, task or thread runs for a handler belongs within `with task.scope():`.',
};

export function writeAssistantNotes(language: Language): string {
  const { layout, test, self, formCoalition, readOnly, sharing } =
    language === 'python' ? python : typescript;

  return `# Notes for coding assistants

This project's agents run on ampmesh, a peer-to-peer mesh. An agent offers typed skills, and calls those of other agents.

${layout}

## Commands

- \`${test}\` runs the tests. They need no running node and no LLM.
- \`ampmesh agent dev --for 10s\` runs the agents, and prints their logs and the timeline. Without \`--for\`, it runs until Ctrl-C. Add \`--messages\` to see every message.
- \`ampmesh help COMMAND\` explains a command. The manual is in the folder \`docs\` of the installed command.

## Choose the simplest method

| Goal | Method |
|---|---|
| Have one agent do one thing | \`${self}.call\` |
| Let agents bid for several parts | \`${self}.${formCoalition}\` |
| Let agents vote | \`${self}.decide\` |
| Share what is known | \`${self}.graph\` |
| Ask an LLM within the caller's budget | \`${self}.llm\` |

## Rules

- Agents find a skill by the meaning of its description, so say there what it does.
- A call runs at most once. Mark a skill without side effects with \`${readOnly}\`, so that a failed call can be repeated elsewhere.
- Variables are lost in a crash. To keep data, give the skill a \`state\`, and call it with a \`key\`.
- The handler of such a call may run again. Put each side effect in \`${self}.step\`, which records its result.
- ${sharing}
- Every member of the mesh can read a deployed project. Pass secrets with \`ampmesh deploy --env NAME\`.
- Do not edit \`vendor/\`, which holds the client library.
`;
}
