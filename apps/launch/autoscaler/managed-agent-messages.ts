/** The IPC messages between the autoscaler and a managed agent's process. */
import type { NodeAccess } from '../../../node/internal.ts';
import type { ScalingFile } from './scaling-file.ts';

export type AutoscalerCommand =
  | {
      readonly do: 'start';
      readonly file: ScalingFile;
      readonly nodes: readonly NodeAccess[];
      readonly share: number;
    }
  /** Sets the share of searches that find this agent. */
  | { readonly do: 'share'; readonly share: number }
  /** Offer for a request that was broadcast before the agent started. */
  | { readonly do: 'offer'; readonly to: string; readonly parent: string }
  /** Withdraw the capabilities, finish running work, and exit. */
  | { readonly do: 'drain' };

export interface SuppliedNews {
  readonly name?: string;
  readonly open?: number;
  readonly outcome?: 'done' | 'failed';
  readonly warning?: string;
}
