/** Replaces Express in the bundles of the services. They use only its parser, and a simulated request has its body already. */
export default {
  raw: () => (_request: unknown, _response: unknown, next: () => void) => next(),
};
