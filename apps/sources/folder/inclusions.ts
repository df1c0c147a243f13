/** What a folder shares only with its owner's consent. */
export const inclusions = [
  'logs',
  'journal',
  'links',
  'databases',
  'history',
  'repositories',
  'deleted',
  'queries',
] as const;
export type Inclusion = (typeof inclusions)[number];

export const inclusionWords: Readonly<Record<Inclusion, string>> = {
  logs: 'compressed and large logs',
  journal: "systemd's journal",
  links: 'logs that its links lead to',
  databases: 'SQLite databases',
  history: 'git history',
  repositories: 'the git history of repositories in its subfolders',
  deleted: 'deleted files in the git history',
  queries: 'SQL queries over all rows and commits',
};
