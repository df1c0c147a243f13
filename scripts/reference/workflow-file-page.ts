/** Generates the workflow file reference page. */
import { flowForm, type StepKind, stepForms, stepKinds } from '../../client/workflow/index.ts';
import { type Descriptions, renderFieldTable } from './field-table.ts';
import { renderPage } from './markdown.ts';

const file: Descriptions = {
  name: 'Name of the workflow. The default is the file name.',
  goal: 'What the workflow achieves. If you state a goal, `ampmesh flow plan` can reuse the workflow for a similar goal.',
  set: 'Default values for `{{name}}` placeholders.',
  steps: 'A map from step names to steps. Either `steps` or `loop` is required.',
  result: 'The text that the workflow returns. The default is the output of the last step that completed.',
  must: 'Constraints that the steps must meet. For example, `person before publish` requires that an approval step (`person`) comes before the step named `publish`.',
  rules:
    '[Rules](../workflow-loops.md) for this workflow. The mesh-wide rules (`ampmesh flow rules`) apply as well.',
  'rules.never': 'Actions that the workflow must never take, such as `delete backups`.',
  'rules.person': "Actions that need a person's approval.",
  'rules.budget':
    'Limits on `cost`, `tokens` and `tasks` for one run. In a recurring workflow, the limits apply to each repetition (round).',
  'rules.daily': 'Limits on `cost`, `tokens` and `tasks` for one day of a recurring workflow.',
  on: 'Triggers of a recurring workflow.',
  'on.cron': 'Run at the times of this cron pattern.',
  'on.timezone': 'Time zone of the cron pattern.',
  'on.every': 'Run at this interval, such as `1h`.',
  'on.memory':
    'A text that describes a topic. The workflow runs when a statement on that topic changes in the mesh-wide knowledge graph.',
  'on.queue': 'Run when a task is added to this queue, or when a task in this queue fails permanently.',
  'on.files':
    'Run when these files change. This trigger works only while `flow run` or `flow follow` is running in the folder with the files.',
  loop: 'A control loop that finds problems and fixes them.',
  'loop.look':
    'The question that agents answer with a list of problems, such as "What is wrong with our servers?".',
  'loop.who': 'The agents that answer the question in the field `loop.look`.',
  'loop.actions': 'A map from names to steps. The loop can run these steps to fix a problem.',
  'loop.most': 'Maximum number of problems to handle in one pass (round) of the loop.',
  'loop.tries': 'How many times the loop tries to fix a problem before it hands the problem to a person.',
  tell: 'Sends the reports of a recurring workflow to an agent. `who` selects the agent, and `ask` tells the agent what to do with a report.',
};

const common: Descriptions = {
  after: 'The steps that this step waits for.',
  if: 'The step runs only if all these conditions are true. For example, `triage is billing` is true if the step `triage` answered "billing".',
  with: 'The input values and step outputs that the agent receives. By default, the agent receives all values and the outputs of all earlier steps.',
  does: "Names the step's side effect, such as `publish`. By default, a step with a side effect is not retried. Once such a step has started, only its `timeout` can stop it.",
  optional: 'Continue the workflow if this step fails.',
  tries: 'Maximum number of attempts for each task. The default is 3, or 1 for a step with a side effect.',
  timeout: 'Time limit for each task. The default is `10m`. A `person` step has no time limit by default.',
};

const steps: Readonly<Record<StepKind, Descriptions>> = {
  ask: {
    ask: 'The text of the task.',
    who: 'The agent to ask: a description of its capability, its name or its id (DID). To ask several agents, give `{ count, who }` or a list.',
    options: 'The allowed answers.',
    each: 'Runs the task once for each item. Give a list, or the name of a value or step that holds a list. `{{item}}` in the task stands for the current item.',
    merge:
      'How to combine the answers of several agents. `all` returns a list, and `vote` picks the most frequent answer. `confidence` is a vote in which each answer is weighted by the confidence that its agent states. With `synthesis`, an agent writes one combined answer.',
    by: 'With `merge: synthesis`, the agent that combines the answers into one.',
    quorum: 'Finish the step once this many agents have answered.',
    undo: "A task that reverses this step if the run later fails or is cancelled. Give the task's text, or `{ ask, who }` to send the task to another agent.",
  },
  review: {
    review: 'The step whose output is reviewed.',
    by: 'The agents that review the output.',
    for: 'What the reviewers should check.',
    until:
      'How many reviewers must accept the output: all of them (`accepted`), or more than half (`majority`).',
    rounds: 'Maximum number of review rounds. The step fails if the output is still not accepted.',
  },
  supervise: {
    supervise: 'The goal that the supervisor and its team should achieve.',
    who: 'The agent that acts as the supervisor and assigns work to the team.',
    team: "A map from names to the supervisor's workers. A worker can have a team of its own, up to three levels deep.",
    rounds: 'How many times the supervisor may assign work to the team.',
  },
  chat: {
    chat: 'The topic that the agents discuss.',
    among: 'A map from names to the agents that take part.',
    speaker:
      'How the next speaker is chosen. The default, `turn`, picks the participant that has been silent longest. [Workflows](../workflows.md) explains the other values.',
    by: 'The agent that chooses the next speaker, if `speaker` is `model` or `moderator`.',
    until:
      'With `agreement`, the chat ends when all participants agree. If the chat reaches its `rounds` or `time` limit before they agree, the step fails.',
    rounds: 'Maximum number of turns for each participant.',
    time: 'Time limit for the chat. The limit is checked between turns.',
    word: 'The chat ends when a participant writes this word.',
  },
  handoff: {
    handoff: 'The request that one of the agents should handle.',
    among: 'A map from names to agents. The first agent gets the request, and can hand it to another agent.',
  },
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
    'A workflow file is YAML. [Workflows](../workflows.md) has examples. Where a field takes a list, you may also give a single value without the brackets.',
    renderFieldTable(flowForm, file),
    '## Fields of every step',
    renderFieldTable(stepForms.end, { ...hide(steps.end), ...common }),
    ...stepKinds.flatMap((kind) => [
      `## The \`${kind}\` step`,
      renderFieldTable(stepForms[kind], { ...steps[kind], ...hide(common) }),
    ]),
  ]);
}
