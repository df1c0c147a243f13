/** CodeMirror with SQL. It is a script of its own, which only the SQL tab loads. */
import { autocompletion } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { PostgreSQL, schemaCompletionSource, sql } from '@codemirror/lang-sql';
import { syntaxHighlighting } from '@codemirror/language';
import { EditorView, keymap } from '@codemirror/view';
import { classHighlighter } from '@lezer/highlight';

export interface EditorInit {
  readonly label: string;
  readonly text: string;
  /** The columns of each table. */
  readSchema(): Record<string, string[]>;
  onChange(text: string): void;
  onRun(): void;
}

/** Returns a function that removes the editor. Tab leaves it, so it traps no keyboard. */
export function openEditor(
  parent: HTMLElement,
  { label, text, readSchema, onChange, onRun }: EditorInit,
): () => void {
  function run(): boolean {
    onRun();
    return true;
  }
  const autocomplete: ReturnType<typeof schemaCompletionSource> = (context) =>
    schemaCompletionSource({ dialect: PostgreSQL, schema: readSchema(), defaultTable: 'lines' })(context);

  const editor = new EditorView({
    parent,
    doc: text,
    extensions: [
      // DuckDB's syntax derives from PostgreSQL's.
      sql({ dialect: PostgreSQL, upperCaseKeywords: true }),
      PostgreSQL.language.data.of({ autocomplete }),
      syntaxHighlighting(classHighlighter),
      autocompletion(),
      history(),
      keymap.of([{ key: 'Mod-Enter', run }, ...defaultKeymap, ...historyKeymap]),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': label }),
      EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange(state.doc.toString())),
    ],
  });
  return () => editor.destroy();
}
