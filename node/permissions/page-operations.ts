/** Permission table entries for the web UI. Each route's response is further filtered by the other entries. */

const everybody = { right: 'everybody' } as const;
const anyToken = { right: 'any token' } as const;
const files = { ...everybody, integration: 'pageFiles' } as const;
const look = { ...anyToken, integration: 'page' } as const;
const ask = { right: 'ask', integration: 'page' } as const;
/** Agent files need `operate`, because starting one runs the commands that it names. */
const operate = { right: 'operate', integration: 'page' } as const;

export const sessionRoutes = {
  'POST /page/links': anyToken,
  'POST /page/session': everybody,
  'DELETE /page/session': everybody,
} as const;

export const pageFileRoutes = {
  'GET /': files,
  'GET /page/script.js': files,
  'GET /page/pdf.js': files,
  'GET /page/editor.js': files,
  'GET /page/frame': files,
} as const;

export const pageRoutes = {
  'GET /page/now': look,
  'GET /page/timeline': ask,
  'GET /page/health': { right: 'watch', integration: 'page' },
  'GET /page/pools': { right: 'watch', integration: 'page' },
  'GET /page/certificates/:id': operate,
  'GET /page/chats': ask,
  'GET /page/chats/:id': ask,
  'POST /page/chats': ask,
  'GET /page/folders': ask,
  'GET /page/tools': ask,
  'POST /page/original': ask,
  'GET /page/agents': ask,
  'GET /page/track-records': ask,
  'GET /page/proof': ask,
  'GET /page/agents/:id': ask,
  'GET /page/agents/:id/work': ask,
  'GET /page/skills/:name': ask,
  'GET /page/skill-calls/:id': ask,
  'POST /page/skill-calls': ask,
  'GET /page/deployments': ask,
  'GET /page/jobs': ask,
  'GET /page/jobs/:id': ask,
  'GET /page/swarms': ask,
  'GET /page/swarms/:id': ask,
  'GET /page/assistants': ask,
  'GET /page/lessons': ask,
  'GET /page/boards': ask,
  'GET /page/boards/:name': ask,
  'GET /page/scores': ask,
  'GET /page/comparison': ask,
  'GET /page/runs': ask,
  'GET /page/runs/:id': ask,
  'GET /page/runs/:id/running': ask,
  'GET /page/runs/:id/inputs': ask,
  'GET /page/runs/:id/inputs/:number': ask,
  'GET /page/runs/:id/results': ask,
  'GET /page/spaces': ask,
  'POST /page/memory': ask,
  'POST /page/search': ask,
  'POST /page/sources/:operation': ask,
  'POST /page/files': ask,
  'POST /page/document-links': ask,
  'POST /page/acts': ask,
  'GET /page/own-folders': operate,
  'POST /page/own-folders': operate,
  'POST /page/own-folders/preview': operate,
  'GET /page/access': operate,
  'GET /page/permissions': operate,
  'GET /page/files': operate,
  'POST /page/files/:name': operate,
} as const;
