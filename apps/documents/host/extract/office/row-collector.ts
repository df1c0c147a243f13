/** RTF and .doc files have no table element: marks in the text end each cell and row. This collects them into tables. */
import type { Block } from '../extracted.ts';
import type { Flow } from '../flow.ts';
import { buildTable, type Cell, spanByEdges } from '../table.ts';

export class RowCollector {
  readonly #flow: Flow;
  #rows: { readonly cells: readonly Cell[]; readonly edges: readonly number[] }[] = [];
  #cells: Cell[] = [];
  #paragraphs: Block[] = [];

  constructor(flow: Flow) {
    this.#flow = flow;
  }

  /** Ends the flow's paragraph, and moves it into the current cell or behind the table. */
  endParagraph(level: number | undefined, isInTable: boolean, isCellEnd: boolean): void {
    const flow = this.#flow;
    const count = flow.blocks.length;
    flow.level = level;
    flow.endParagraph();
    const written = flow.blocks.splice(count);
    if (isInTable || isCellEnd) this.#paragraphs.push(...written);
    else {
      if (this.#cells.length > 0) this.endRow([], []);
      flow.add([...buildTable(spanByEdges(this.#rows)), ...this.#paragraphs.splice(0), ...written]);
      this.#rows = [];
    }
    if (isCellEnd) this.#cells.push({ blocks: this.#paragraphs.splice(0) });
  }

  /** `edges` are the positions of the cells' borders, and `mergedUp` says which cells continue the cell above. */
  endRow(edges: readonly number[], mergedUp: readonly boolean[]): void {
    this.#rows.push({
      cells: this.#cells.splice(0).map((cell, at) => ({ ...cell, isMergedUp: mergedUp[at] })),
      edges,
    });
  }
}
