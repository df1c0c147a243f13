/** A model server at Ollama's port, as a program for another network namespace. Its model `citing` cites every source. */
import { startModelServer } from '../models/model-server.ts';
import { citeAll } from './service-machine.ts';

await startModelServer({ port: 11434, scripts: { citing: citeAll } });
