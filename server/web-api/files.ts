/** Serves the web UI's HTML, its script, and the sandbox frame for agents' files. None of them contains mesh data. */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import type { IntegrationHandler } from '../../node/http/integrations.ts';
import { bundlePage } from './bundle-page.ts';

const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24" fill="#3455db"><path d="M12 5 5 18h14z" fill="none" stroke="#3455db"/><circle cx="12" cy="5" r="4"/><circle cx="5" cy="18" r="4"/><circle cx="19" cy="18" r="4"/></svg>`;

const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1, interactive-widget=resizes-content">
<title>ampmesh</title>
<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(icon)}">
<meta name="color-scheme" content="light dark">
<script type="module" src="page/script.js"></script>
<body><noscript>This page needs JavaScript.</noscript><div id="page"></div></body>
</html>`;

/** The frame document, which replaces itself with the content that the web UI posts to it. */
const frame = `<!doctype html><html lang="en"><title>A file of an agent</title><script>
addEventListener('message', ({ source, data }) => {
  if (source !== parent || typeof data?.html !== 'string') return;
  document.open();
  document.write(data.html);
  document.close();
});
</script></html>`;

const closed =
  "default-src 'none'; style-src 'unsafe-inline' data:; img-src data:; base-uri 'none'; form-action 'none'";
const pagePolicy = `${closed}; script-src 'self'; connect-src 'self'; frame-src 'self'; frame-ancestors 'none'`;
/** Without `allow-same-origin`, the frame has no origin, and so no access to storage, cookies or the web UI. */
const framePolicy = `${closed}; script-src 'unsafe-inline' data:; font-src data:; sandbox allow-scripts; frame-ancestors 'self'`;

export async function openPageFiles(): Promise<IntegrationHandler> {
  const script = await bundlePage(fileURLToPath(new URL('../../web/ui/mesh.page.ts', import.meta.url)));
  const etag = `"${hash('sha256', script, 'base64url')}"`;
  let editor: Promise<string> | undefined;
  return async ({ route }, response) => {
    const isFrame = route.path === '/page/frame';
    response.set({
      'content-security-policy': isFrame ? framePolicy : pagePolicy,
      'x-content-type-options': 'nosniff',
      'x-dns-prefetch-control': 'off',
      'referrer-policy': 'same-origin',
      'cache-control': 'no-cache',
    });
    if (route.path === '/page/script.js') {
      response.set({ etag }).type('js').send(script);
    }
    // The PDF reader of the document index also draws a page in the browser. It is loaded when a PDF is opened.
    else if (route.path === '/page/pdf.js') {
      response.type('js').send(await readFile(new URL(import.meta.resolve('unpdf/pdfjs'))));
    } else if (route.path === '/page/editor.js') {
      editor ??= bundlePage(
        fileURLToPath(new URL('../../web/ui/explore/sql-editor.page.ts', import.meta.url)),
      );
      response.type('js').send(await editor);
    } else {
      response.type('html').send(isFrame ? frame : page);
    }
  };
}
