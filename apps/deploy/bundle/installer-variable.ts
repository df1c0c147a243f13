/** What programs need to run and to reach a registry. The service's other variables are the secrets of other parts. */
export const installerVariable =
  /^(PATH|HOME|USER|LANG|LC_\w+|TZ|TMPDIR|TE?MP|USERPROFILE|SYSTEMROOT|COMSPEC|PATHEXT|(LOCAL)?APPDATA|LD_LIBRARY_PATH|CUDA_\w+|\w+_PROXY|NODE_(EXTRA_CA_CERTS|COMPILE_CACHE)|REQUESTS_CA_BUNDLE|PNPM_\w+|COREPACK_\w+|POETRY_(HTTP_BASIC|CERTIFICATES)_\w+|SSL_CERT_\w+|NPM_CONFIG_\w+|PIP_\w+|UV_\w+|AMPMESH_(EMBEDDER(_MODELS_FOLDER)?|MODEL_URLS))$/i;
