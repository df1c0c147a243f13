/** The lines that tell a developer what an agent does. */

/** The facts that a reader needs in order to show each event only once. */
export interface ActivityFacts {
  /** The line is a raw message, or the node's timeline has the same event. */
  readonly isDetail?: boolean;
  /** The name of the agent whose request this is. That agent has a line of its own for it. */
  readonly caller?: string | undefined;
}

export type NoteActivity = (line: string, facts?: ActivityFacts) => void;
