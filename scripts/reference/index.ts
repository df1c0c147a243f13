/** Generates `docs/reference/` from the command tree, the settings table, the file schemas and the types of options. */

import { renderAgentFilePage } from './agent-file-page.ts';
import { renderCliPage, renderSettingsPage } from './cli-page.ts';
import { renderErrorsPage } from './errors-page.ts';
import { renderHttpPage } from './http-page.ts';
import { renderOptionsPage } from './options-page.ts';
import { renderScenarioFilePage } from './scenario-file-page.ts';
import { renderThinPage } from './thin-page.ts';
import { renderWorkflowFilePage } from './workflow-file-page.ts';

export const referenceFolder = new URL('../../docs/reference/', import.meta.url);

/** Returns the text of each page by file name. */
export async function renderReference(): Promise<Readonly<Record<string, string>>> {
  return {
    'agent-file.md': renderAgentFilePage(),
    'cli.md': await renderCliPage(),
    'errors.md': renderErrorsPage(),
    'http-api.md': renderHttpPage(),
    'options.md': renderOptionsPage(),
    'scenario-file.md': renderScenarioFilePage(),
    'settings.md': renderSettingsPage(),
    'thin.md': renderThinPage(),
    'workflow-file.md': renderWorkflowFilePage(),
  };
}
