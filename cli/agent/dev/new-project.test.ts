import { expect, test } from 'vitest';
import { listPythonSteps } from './new-project.ts';

test('a new Python project’s commands use the paths of the system', () => {
  expect(listPythonSteps('win32').join('\n')).toMatch(/^ +python -m venv[^/]+\.venv\\Scripts\\pytest$/);
  expect(listPythonSteps('darwin').join('\n')).toMatch(/^ +python3 -m venv[^\\]+\.venv\/bin\/pytest$/);
});
