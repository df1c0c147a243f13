/** Why a node refuses a request that it would have to store (AMP-1301). */
export const fullDiskMessage = 'The disk that holds this node’s data is full, so the node stores nothing.';
