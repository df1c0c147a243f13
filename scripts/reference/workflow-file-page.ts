/** Generates the workflow file reference page. */
import { flowForm, type StepKind, stepForms, stepKinds } from '../../client/workflow/index.ts';
import { type Descriptions, renderFieldTable } from './field-table.ts';
import { renderPage } from './markdown.ts';

const file: Descriptions = {
  name: 'Name of the workflow. The default is the file name.',
  goal: 'What the workflow achieves. `ampmesh flow plan` can reuse a workflow that has a goal.',
  set: 'Default values for `{{name}}` placeholders.',
  steps: 'The steps, by name. Give `steps` or `loop`.',
  result: "The result text. The default is the last completed step's output.",
  must: 'Constraints on the steps, such as `person before publish`.',
  rules: "A [policy](../workflow-loops.md) in addition to the mesh's.",
  'rules.never': 'Forbidden actions.',
  'rules.person': "Actions that need a person's approval.",
  'rules.budget': 'Limits for one run or round: `{ cost, tokens, tasks }`.',
  'rules.daily': 'The same limits for all rounds of one day.',
  on: 'Triggers of a recurring workflow.',
  'on.cron': 'A cron pattern.',
  'on.timezone': 'Time zone of the pattern.',
  'on.every': 'An interval, such as `1h`.',
  'on.memory': 'Run when a claim similar to this text changes in the commons.',
  'on.queue': 'Run when a task is added to this queue or becomes a dead letter.',
  'on.files': 'Run when these files change, while `flow run` or `flow follow` runs in their folder.',
  loop: 'A control loop that finds problems and fixes them.',
  'loop.look': 'The question that finds problems.',
  'loop.who': 'The agents that answer it.',
  'loop.actions': 'The steps that may fix a problem, by name.',
  'loop.most': 'Maximum number of problems in one round.',
  'loop.tries': 'Rounds before a problem is left to a person.',
  tell: 'The agent that receives reports: `{ ask, who }`.',
};

const common: Descriptions = {
  after: 'Steps to wait for.',
  if: 'Conditions that must all hold, such as `triage is billing`.',
  with: 'The values and outputs to pass on. The default is all values and earlier outputs.',
  does: 'Declares a side effect. The step gets one attempt and is never interrupted.',
  optional: 'Continue the workflow if this step fails.',
  tries: 'Maximum number of attempts for each task.',
  timeout: 'Time limit for each task, such as `10m`.',
};

const steps: Readonly<Record<StepKind, Descriptions>> = {
  ask: {
    ask: 'The task.',
    who: 'A capability, an agent name or a DID; or `{ count, who }`; or a list of these.',
    options: 'The allowed answers.',
    each: 'Run the task for each item of a list, a value or an output. The item is `{{item}}`.',
    merge: 'How to combine several answers.',
    by: 'The agent that writes the synthesis.',
    quorum: 'Finish the step once this many agents have answered.',
    undo: 'The compensating task: a text, or `{ ask, who }`.',
  },
  review: {
    review: 'The step whose output is reviewed.',
    by: 'The reviewers.',
    for: 'What the reviewers should check.',
    until: 'Whether all reviewers or a majority must accept.',
    rounds: 'Review rounds before the step fails.',
  },
  supervise: {
    supervise: 'The goal.',
    who: 'The supervisor.',
    team: 'The members by name, nested up to three levels.',
    rounds: 'Maximum number of delegation rounds.',
  },
  chat: {
    chat: 'The topic.',
    among: 'The participants, by name.',
    speaker: 'How the next speaker is chosen.',
    by: 'The agent that chooses, for `model` and `moderator`.',
    until: 'The condition that the chat must reach.',
    rounds: 'Maximum number of turns for each participant.',
    time: 'Time limit, checked between turns.',
    word: 'A word that ends the chat.',
  },
  handoff: { handoff: 'The request.', among: 'The members, by name. The first one starts.' },
  team: { team: 'A request for a self-organizing team, as with `ampmesh ask`.' },
  person: { person: 'The question for a person.', options: 'The allowed answers.' },
  end: { end: 'End the workflow successfully with this text.' },
  fail: { fail: 'Fail the workflow with this text.' },
};

function hide(descriptions: Descriptions): Descriptions {
  return Object.fromEntries(Object.keys(descriptions).map((path) => [path, false]));
}

export function renderWorkflowFilePage(): string {
  return renderPage('Workflow file reference', [
    'A workflow file is YAML. [Workflows](../workflows.md) has examples. A list with one item may be written as that item.',
    renderFieldTable(flowForm, file),
    '## Fields of every step',
    renderFieldTable(stepForms.end, { ...hide(steps.end), ...common }),
    ...stepKinds.flatMap((kind) => [
      `## The \`${kind}\` step`,
      renderFieldTable(stepForms[kind], { ...steps[kind], ...hide(common) }),
    ]),
  ]);
}
