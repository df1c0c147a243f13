/** The tools that a new installation lists. With the instructions, they must stay within 1,500 tokens. */

export interface ShortEntry {
  /** Replaces the descriptions of the tool and of its arguments. `more` shows those. */
  readonly summary?: string;
  /** Arguments that are accepted but not listed. */
  readonly leftOut?: readonly string[];
}

/** These change nothing, so `mcp install` tells the user to allow them. */
export const readingTools: Readonly<Record<string, ShortEntry>> = {
  query: { leftOut: ['contains'] },
  search_documents: {
    summary: 'Search shared documents and code. Returns passages to cite.',
    leftOut: ['limit', 'on', 'owner', 'since', 'until'],
  },
  search_records: {
    summary:
      'Find log lines, rows and commits by whole identifiers (request id, host), or by words. Times are ISO, or 30m for 30 minutes ago.',
  },
  list_changes: { summary: 'What changed at all sources in a time window.', leftOut: ['owner'] },
  read_document: { summary: 'Read a shared file.', leftOut: ['lastPage', 'section'] },
  read_notes: {},
  find_agents: { summary: 'Find agents and assistants by skill or name, or list all.' },
};

export const shortList: Readonly<Record<string, ShortEntry>> = {
  ...readingTools,
  ask: {
    summary: 'Have a team of agents answer. continue: id of the job that this replies to.',
    leftOut: ['vote', 'options', 'on', 'since', 'until', 'budget', 'fresh', 'files', 'wait'],
  },
  send_message: {
    summary:
      'Write to an agent by name, or reply_to an id in your inbox. Most agents need as_task. A reply ends a task unless status is working.',
    leftOut: ['files'],
  },
  read_inbox: { summary: 'Read new messages, tasks and receipts. wait: up to 45 seconds.' },
  announce: { summary: 'Publish your current work, or all your lasting skills, to get matching questions.' },
  recall: {},
  add_lesson: {
    summary:
      'Save a non-obvious fix for your team: problem (with the exact error line), short fix, files (PATH:10-20). Or judge one: id, verdict.',
  },
  more: {},
};

/** Returns the words with which a message refers to a tool. Assistants can call only listed tools. */
export type NameTool = (name: string) => string;

export const nameInFullList: NameTool = (name) => name;
export const nameInShortList: NameTool = (name) => (name in shortList ? name : `more (tool: ${name})`);
