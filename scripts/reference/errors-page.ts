/** Generates the page of error codes from the error table. */
import { type ErrorCode, errorTable } from '../../protocol/errors.ts';
import { errorCauses } from './error-causes.ts';
import { code, renderPage, renderTable } from './markdown.ts';

export function renderErrorsPage(): string {
  const rows = (Object.keys(errorTable) as ErrorCode[]).sort().map((errorCode) => {
    const { name, todo } = errorTable[errorCode];
    return [errorCode, code(name), errorCauses[errorCode], todo];
  });

  return renderPage('Error codes', [
    'The node, the commands and the libraries report these errors. In a program, decide by the field `code`, and not by the message. ' +
      "The error's `facts` object has the details, such as `facts.reason`.",
    renderTable(['Code', 'Name', 'Cause', 'What to do'], rows),
  ]);
}
