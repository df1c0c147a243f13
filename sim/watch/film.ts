/** The playback data of `sim watch`: a header, frames in time order, and an end record. */

/** The playing time of one step of a stepped model. */
export const filmStepMs = 50;

export interface FilmHead {
  readonly type: 'head';
  /** Virtual ms. */
  readonly lengthMs: number;
  /** The names of the displayed agents. Other fields refer to agents by their index in this list. */
  readonly names: readonly string[];
  /** Set when agents live on a grid. */
  readonly columnCount?: number;
  readonly edges: readonly (readonly [number, number])[];
  /** Set for a stepped model, whose agents are drawn at their positions. */
  readonly space?: { readonly width: number; readonly height: number; readonly isGrid: boolean };
  /** The kinds of a stepped model's agents. */
  readonly kinds?: readonly string[];
  /** What the picture shows and leaves out. */
  readonly about: string;
}

export interface FilmEvent {
  readonly atMs: number;
  readonly text: string;
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  /** It is an entry of the timeline, and no single message. */
  readonly isTimeline?: boolean;
  readonly isFault?: boolean | undefined;
}

export interface FilmField {
  readonly columns: number;
  /** The largest absolute value. */
  readonly max: number;
  /** One byte for each cell, row by row from y = 0, in base64. */
  readonly shades: string;
}

/** What happened since the frame before. */
export interface FilmFrame {
  readonly type: 'frame';
  readonly atMs: number;
  readonly events: readonly FilmEvent[];
  /** The number of events that did not fit into this frame. */
  readonly leftOutCount: number;
  /** Each figure over all agents. */
  readonly totals: Readonly<Record<string, number>>;
  /** Each agent's value for the metrics that changed. */
  readonly values: Readonly<Record<string, readonly (number | null)[]>>;
  /** Agents whose node is down. */
  readonly down: readonly number[];
  /** The fault of each machine that has one, such as `frozen`, by index. */
  readonly faults?: Readonly<Record<number, string>>;
  /** In a run of programs each dot is a machine. These are the names of its agents, when they have changed. */
  readonly names?: readonly string[];
  /** Each agent's x and y as 16-bit big-endian shares of the space, in base64. */
  readonly positions?: string;
  /** Each agent's position among the head's kinds as one byte, in base64. */
  readonly kinds?: string;
  /** The index of each drawn agent, once it differs from its position. */
  readonly indices?: readonly number[];
  /** The graph of a stepped model without a space, in its first frame. */
  readonly edges?: FilmHead['edges'];
  /** The number of living agents that are not drawn. */
  readonly hiddenCount?: number;
  /** The fields that changed. */
  readonly fields?: Readonly<Record<string, FilmField>>;
}

export interface FilmCall {
  readonly agent: number;
  readonly atMs: number;
  readonly step: number | undefined;
  readonly tokens: number;
  readonly system: string;
  readonly history: readonly { readonly role: string; readonly content: string }[];
  readonly prompt: string;
  readonly reply: string;
}

/** Further LLM calls of the run. */
export interface FilmCalls {
  readonly type: 'calls';
  readonly calls: readonly FilmCall[];
  /** The number of calls that did not fit into the film. */
  readonly omittedCount: number;
}

export interface FilmEnd {
  readonly type: 'end';
  readonly isFailed: boolean;
  /** The run's metrics and digest, or its error message. */
  readonly words: string;
}

export interface FilmSlider {
  readonly name: string;
  readonly value: number;
  readonly min: number;
  readonly max: number;
  readonly step: number;
}

/** Only a film that the command serves has this part, because a change needs a new run. */
export interface FilmControls {
  readonly type: 'controls';
  /** Counts the runs, so that a page notices when another page has started one. */
  readonly run: number;
  readonly sliders: readonly FilmSlider[];
}

export type FilmPart = FilmControls | FilmHead | FilmFrame | FilmCalls | FilmEnd;
