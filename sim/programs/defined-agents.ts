/** What a run knows about the defined agents of a program, in either language: who still works, and who has measured. */
import type { AgentEvent } from '../../protocol/programs/study.ts';

interface NodeAgents {
  readonly names: readonly string[];
  /** Those whose `onStart` has not ended. */
  readonly unfinished: Set<string>;
}

const unfinishedNote =
  'Some runs ended before the `onStart` of every agent had ended, so their metrics describe unfinished work. Raise `runMs`, and write `until: finishedMs`. If those agents are meant to run forever, ignore this.';

export class DefinedAgents {
  /** By node. A restart replaces its entry. */
  readonly #nodes = new Map<number, NodeAgents>();
  /** By node and metric: the last measurement. */
  readonly #measured = new Map<string, { readonly name: string; readonly value: number }>();
  readonly #overwritten = new Set<string>();
  #failed: string | undefined;

  note(node: number, event: AgentEvent): void {
    switch (event.kind) {
      case 'placed':
        this.#nodes.set(node, { names: [...event.names], unfinished: new Set(event.starting) });
        return;
      case 'finished':
        this.#nodes.get(node)?.unfinished.delete(event.name);
        return;
      case 'failed':
        this.#failed ??= event.name;
        return;
      case 'measured': {
        const { name, metric, value } = event;
        const last = this.#measured.get(`${node} ${metric}`);
        if (last !== undefined && (last.name !== name || last.value !== value)) this.#overwritten.add(metric);
        this.#measured.set(`${node} ${metric}`, { name, value });
      }
    }
  }

  /** Whether the agents of these nodes have started, and each `onStart` has ended. */
  haveFinished(nodes: readonly number[]): boolean {
    return nodes.every((node) => this.#nodes.get(node)?.unfinished.size === 0);
  }

  /** The subject of a sentence about an error of this node's code. `undefined` if it runs no defined agent. */
  describeFailed(node: number): string | undefined {
    const names = this.#failed === undefined ? (this.#nodes.get(node)?.names ?? []) : [this.#failed];
    if (names.length <= 1) return names[0];
    return names.length <= 3 ? names.join(' or ') : `one of the ${names.length} agents on n${node}`;
  }

  /**
   * The warnings name no figures, so that the runs of a sweep share them.
   * @param awaited the nodes whose agents should have finished
   */
  listNotes(awaited: readonly number[]): readonly string[] {
    const isUnfinished = awaited.some((node) => this.#nodes.get(node)?.unfinished.size);
    return [
      ...[...this.#overwritten].map(
        (metric) =>
          `\`measure\` has overwritten values of ${metric}, because it keeps only the last one of each node. For the mean of all values, use \`sample\`.`,
      ),
      ...(isUnfinished ? [unfinishedNote] : []),
    ];
  }
}
