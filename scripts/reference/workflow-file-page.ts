/** Generates the workflow file reference page. */
import { flowForm, type StepKind, stepForms, stepKinds } from '../../apps/workflows/index.ts';
import { type Descriptions, renderFieldTable } from './field-table.ts';
import { renderPage } from './markdown.ts';

const file: Descriptions = {
  name: 'Name of the workflow. The default is the file name.',
  goal: 'What the workflow achieves. If you set this field, `ampmesh flow plan` can reuse the workflow when you later ask for a similar goal.',
  set: 'Default values for placeholders. For example, `set: { city: Oslo }` gives the placeholder `{{city}}` the value "Oslo".',
  steps:
    "The workflow's steps, each under its own name. Every workflow needs either the field `steps` or the field `loop`.",
  result:
    'The text that the workflow returns. By default, the workflow returns the output of the last step, in dependency order, that completed.',
  must: 'Constraints that the steps must meet. For example, `person before publish` means that an approval step must come before the step named `publish`.',
  rules:
    '[Rules](../workflows.md#rules) that restrict this workflow. The rules for the whole mesh, which you set with `ampmesh flow rules`, also apply.',
  'rules.never': 'Actions that the workflow must never take, such as `delete backups`.',
  'rules.person': "Actions that need a person's approval.",
  'rules.budget':
    'Limits for one run, in the fields `cost`, `tokens` and `tasks`. If the workflow is recurring, the limits apply to each repetition separately.',
  'rules.daily': 'Limits for one day of a recurring workflow, in the fields `cost`, `tokens` and `tasks`.',
  on: 'Makes the workflow recurring. The fields below define when the workflow runs.',
  'on.cron': 'The workflow runs on this cron schedule, such as `0 3 * * *`.',
  'on.timezone': 'Time zone of the cron pattern.',
  'on.every': 'The workflow runs at this interval, such as `1h`.',
  'on.memory':
    'A description of a topic. The workflow runs when a statement about this topic changes in the knowledge graph that the whole mesh shares.',
  'on.queue':
    'The name of a queue. The workflow runs when the queue gets a new task, or when one of its tasks fails permanently.',
  'on.files':
    'The workflow runs when one of these files changes. For this trigger, keep `ampmesh flow run` or `ampmesh flow follow` running in the folder that has the files.',
  loop: 'A control loop that finds problems and fixes them.',
  'loop.look':
    'A question that asks agents for a list of problems. An example is "What is wrong with our servers?".',
  'loop.who': 'The agents that answer the question in the field `loop.look`.',
  'loop.actions': 'The steps that the loop can run to fix a problem, each under its own name.',
  'loop.most': 'Maximum number of problems that the loop handles in one iteration.',
  'loop.tries':
    'How many times the loop tries to fix a problem. If the problem remains, the loop reports it to a person.',
  tell: 'The agent that receives the reports of a recurring workflow, and its task. An example is `{ who: Sends mail, ask: Send this to the team }`.',
};

const common: Descriptions = {
  after: 'The steps that this step waits for.',
  if: 'The step runs only if all these conditions are true. For example, the condition `triage is billing` is true if the step named `triage` answered "billing".',
  with: "Selects which workflow values and step outputs are sent to this step's agent. By default, the agent receives all values and the outputs of the steps that this step waits for, directly or indirectly.",
  does: 'Declares that the step has a side effect, and gives the effect a name, such as `publish` (see below the table).',
  optional: 'If `true`, the workflow continues even if this step fails.',
  tries:
    'Maximum number of attempts for each task of the step. A `team` step ignores it. The default is 3 attempts, or 1 attempt if the step has a side effect.',
  timeout:
    'Time limit for each attempt at a task of the step. The default is `10m`, or `24h` for a `team` step. An approval step (type `person`) has no default limit.',
};

const steps: Readonly<Record<StepKind, Descriptions>> = {
  ask: {
    ask: 'The text of the task.',
    who: 'The agent that gets the task (see below the table).',
    options: 'The allowed answers.',
    each: 'A list of items. The step runs one task for each item (see below the table).',
    merge: 'How to combine the answers of several agents (see below the table).',
    by: 'The agent that writes the combined answer, if the step has `merge: synthesis`.',
    quorum: 'How many of the tasks must return an answer. By default, all must.',
    undo: 'A task that reverses this step if the workflow later fails or is cancelled (see below the table).',
  },
  review: {
    review: 'The step whose output is reviewed.',
    by: 'The agents that review the output.',
    for: 'What the reviewers should check.',
    until:
      'With the value `accepted`, all reviewers must accept the output. With the value `majority`, more than half of the reviewers must accept it.',
    rounds:
      'Maximum number of review rounds. The step fails if the reviewers have not accepted the output after the last round.',
  },
  supervise: {
    supervise: 'The goal that the supervisor and its team should achieve.',
    who: 'The agent that acts as the supervisor and assigns work to the team.',
    team: "The supervisor's workers, such as `{ design: Designs user interfaces }`. A worker can supervise a team of its own, and teams can be nested up to three levels deep.",
    rounds: 'How many times the supervisor may assign work to the team.',
  },
  chat: {
    chat: 'The topic that the agents discuss.',
    among: 'A name and a capability for each participant, such as `{ critic: Criticises ideas }`.',
    speaker:
      'Who speaks next: the participant that has been silent longest (`turn`), the closest capability (`relevance`), the most eager participant (`hand`), or the choice of the agent in `by` (`model`, `moderator`).',
    by: 'The agent that chooses the next speaker. This field applies only with `speaker: model` or `speaker: moderator`.',
    until:
      'With `until: agreement`, the chat ends when all participants agree. The step fails if the chat runs out of rounds or time before they agree.',
    rounds: 'Maximum number of rounds. A round has as many turns as there are participants.',
    time: 'Time limit for the chat. The limit is checked between turns.',
    word: 'The chat ends when a participant writes this word.',
  },
  handoff: {
    handoff: 'The request that one of the agents should handle.',
    among:
      'A name and a capability for each agent. The first agent gets the request, and can pass the request to another of these agents.',
  },
  team: {
    team: 'The text of a request. Agents bid for the request and form a team, as they do for `ampmesh ask`.',
  },
  call: {
    call: 'The name of a skill, which is called once.',
    input: 'The input of the skill. A text that is only one placeholder keeps the type of its value.',
    key: 'For a skill with state: the key.',
  },
  person: { person: 'The question for a person.', options: 'The allowed answers.' },
  end: { end: 'The step ends the workflow successfully, and this text is the result.' },
  fail: { fail: 'The step makes the workflow fail, and this text is the reason.' },
};

/** Paragraphs that follow the table of a kind of step. */
const notes: Readonly<Partial<Record<StepKind, readonly string[]>>> = {
  ask: [
    "In the field `who`, describe the capability that the agent needs. You can also give an agent's name or id (DID). To ask several agents, give a list, or a map such as `{ count: 2, who: Reviews code }`.",
    'In the field `each`, write the list of items directly, or give the name of a value or step that contains the list. In the text of the task, the placeholder `{{item}}` stands for the current item.',
    'With `merge: all`, the step returns a list of all answers. With `merge: vote`, the step returns the most frequent answer, and fails on a tie. `merge: confidence` is a weighted vote: each agent states its confidence, and more confident answers count more. With `merge: synthesis`, one agent writes a combined answer.',
    'In the field `undo`, give the text of the task that reverses the step. This task goes to the agent that did the step. To choose another agent, write `undo: { ask: TEXT, who: AGENT }`.',
  ],
};

function hide(descriptions: Descriptions): Descriptions {
  return Object.fromEntries(Object.keys(descriptions).map((path) => [path, false]));
}

export function renderWorkflowFilePage(): string {
  return renderPage('Workflow file reference', [
    'A workflow file is YAML. [Workflows](../workflows.md) has examples. If a field takes a list and you have only one item, you may omit the brackets, except in `each`. A dot in a field name shows nesting: `on.cron` is the field `cron` inside `on`.',
    renderFieldTable(flowForm, file),
    '## Fields of every step',
    renderFieldTable(stepForms.end, { ...hide(steps.end), ...common }),
    "By default, a step with a side effect is not retried. Cancelling the workflow does not stop a task that such a step has already assigned. The step's `timeout` still applies.",
    ...stepKinds.flatMap((kind) => [
      `## The \`${kind}\` step`,
      renderFieldTable(stepForms[kind], { ...steps[kind], ...hide(common) }),
      ...(notes[kind] ?? []),
    ]),
  ]);
}
