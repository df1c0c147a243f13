/** What a supplier and the process of one of its agents say to each other. */
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import type { ScalingFile } from './scaling-file.ts';

export type AutoscalerCommand =
  | {
      readonly do: 'start';
      readonly file: ScalingFile;
      readonly nodes: readonly NodeAccess[];
      readonly share: number;
    }
  /** Be found by this share of the searches. */
  | { readonly do: 'share'; readonly share: number }
  /** Answer a call for help that was made before the agent was there. */
  | { readonly do: 'offer'; readonly to: string; readonly parent: string }
  /** Be found no more, finish, and end. */
  | { readonly do: 'drain' };

export interface SuppliedNews {
  readonly name?: string;
  readonly open?: number;
  readonly outcome?: 'done' | 'failed';
  readonly warning?: string;
}
