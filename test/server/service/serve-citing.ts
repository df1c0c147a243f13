/** A model server at Ollama's port, as a program for another network namespace. Its model `citing` cites every source. */
import { startModelServer } from '../../harness/model-server.ts';
import { citeAll } from '../../harness/service-machine.ts';

await startModelServer({ port: 11434, scripts: { citing: citeAll } });
