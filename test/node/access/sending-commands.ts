/** For each command: how it sends this machine's files to others. `sending-commands.test.ts` fails for a command without a row. */

/** Runs in a home folder that has the folder `Docs`, which is also a project, and the workflow `read.yaml`. */
type Invocation = readonly string[];

/** These walk a folder. `team.system.test.ts` runs each, and searches an outsider's machine for protected text. */
export const walkingCommands: Readonly<Record<string, readonly Invocation[]>> = {
  add: [['add', 'Docs', '--name', 'again', '--files']],
  ask: [
    ['ask', 'Summarise these files', '--attach', 'Docs', '--agent', 'helper'],
    ['ask', 'Summarise these files again', '--attach', 'Docs', '--detach'],
  ],
  deploy: [['deploy', 'Docs']],
  queue: [['queue', 'add', 'inbox', 'x', '--attach', 'Docs']],
  flow: [['flow', 'run', 'read.yaml', '--attach', 'Docs', '--detach']],
};

export const otherCommands: Readonly<Record<string, readonly string[]>> = {
  'shares a folder with the code of `add`': ['share', 'agent', 'service', 'up', 'demo'],
  'attaches a folder with the code of `ask`': ['eval', 'trial'],
  'sends a bundle with the code of `deploy`': ['cluster'],
  'sends only files that are named one by one': ['call', 'chat', 'open'],
  'sends the files that a model names, which `team.system.test.ts` tries with every marker': ['mcp'],
  'sends a git repository, which does not pass the exit': ['build', 'task', 'land'],
  'sends no file':
    `access agents approvals backup bench certificate compact completion config conformance correct decisions
    discover doctor down events forget gaps graph group init invite jobs link log logs mail mesh models node notes peers
    people purge query quotas rate read remove restore run search sim space status token tools traces uninstall whoami why`.split(
      /\s+/,
    ),
};
