/** The methods that come with ampmesh. Each changes code in one step, because a coding agent starts every task from the same commit. */

const coder = 'Changes code';
const edit = { ask: '{{goal}}\nRun the tests before you finish.', who: coder };

export const standardMethods = [
  {
    name: 'feature',
    for: ['Add a feature', 'Implement a new feature'],
    steps: {
      design: {
        ask: 'Read the code, and describe the behaviour, the files to change and the tests for this feature. Change nothing yet.\n{{goal}}',
        who: coder,
      },
      build: {
        goal: 'Build this feature as designed, with its tests and documentation: {{goal}}',
        method: 'code-change',
        after: 'design',
      },
    },
  },
  {
    name: 'bug-fix',
    for: ['Fix a bug', 'Fix a crash', 'Fix an error in the code'],
    steps: {
      cause: { ask: 'Reproduce this bug, and explain its cause. Change nothing yet.\n{{goal}}', who: coder },
      fix: {
        goal: 'Add a test that fails because of this bug, and then remove its cause: {{goal}}',
        method: 'code-change',
        after: 'cause',
      },
    },
  },
  {
    name: 'refactoring',
    for: ['Refactor', 'Refactor the code'],
    steps: {
      survey: {
        ask: 'List the callers of the code to refactor, and its behaviour that no test covers. Change nothing yet.\n{{goal}}',
        who: coder,
      },
      refactor: {
        goal: 'Add the missing tests, and then refactor without changing any behaviour: {{goal}}',
        method: 'code-change',
        after: 'survey',
      },
    },
  },
  {
    name: 'code-change',
    for: [],
    steps: { edit, review: { review: 'edit', by: 'Reviews code', for: '{{goal}}' } },
  },
  { name: 'code-change', for: [], steps: { edit } },
] as const;
