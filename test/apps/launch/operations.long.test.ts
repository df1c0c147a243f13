/** Every operation of docs/reference/agent-kinds.md, on the common host with three replicas. */
import { testOperations } from '../../server/integrations/kinds/test-operations.ts';

testOperations({ replicaCount: 3 });
