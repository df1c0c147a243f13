#!/usr/bin/env bash
# Serves SmolLM2-Instruct on loopback, for tests and benchmarks. The model is named "smollm2".
#
#   scripts/serve-test-model.sh PORT [135M|360M|1.7B] [ollama|llama.cpp]   the OpenAI API is at http://127.0.0.1:PORT/v1
#   scripts/serve-test-model.sh prepare [SIZE] [SERVER]                    only download and convert
#
# The first run needs micromamba. It installs the servers from conda-forge, and downloads the model from Hugging Face.
# Ollama converts the model, also for llama.cpp.
set -euo pipefail
port=${1:?usage: serve-test-model.sh PORT|prepare [135M|360M|1.7B] [ollama|llama.cpp]}
size=${2:-360M}
kind=${3:-ollama}
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ampmesh-test-models
ollama=$cache/ollama/bin/ollama
llama=$cache/llama.cpp/bin/llama-server
export OLLAMA_MODELS=$cache/$size/ollama OLLAMA_NO_CLOUD=1

import_model() (
  weights=$(mktemp -d)
  free_port=$(node -e 'const s = net.createServer().listen(0, "127.0.0.1", () => { console.log(String(s.address().port)); s.close(); })')
  export OLLAMA_HOST=127.0.0.1:$free_port
  "$ollama" serve >"$cache/$size/import.log" 2>&1 &
  server=$!
  trap 'kill $server; wait; rm -rf "$weights"' EXIT
  for file in config.json generation_config.json special_tokens_map.json tokenizer.json tokenizer_config.json model.safetensors; do
    curl -fsSL --retry 3 -o "$weights/$file" "https://huggingface.co/HuggingFaceTB/SmolLM2-$size-Instruct/resolve/main/$file"
  done
  curl -fs --retry 30 --retry-connrefused --retry-delay 1 -o /dev/null "http://$OLLAMA_HOST"
  echo "FROM $weights" >"$cache/$size/Modelfile"
  quantization=q8_0
  [ "$size" != 1.7B ] || quantization=q4_K_M
  "$ollama" create smollm2 -f "$cache/$size/Modelfile" --quantize "$quantization" 2>>"$cache/$size/import.log"
)

mkdir -p "$cache/$size"
[ -x "$ollama" ] || micromamba create -y -q -p "$cache/ollama" -c conda-forge 'ollama=*=cpu*' >&2
compgen -G "$OLLAMA_MODELS/manifests/*/library/smollm2/latest" >/dev/null || import_model
[ "$kind" = ollama ] || [ -x "$llama" ] || micromamba create -y -q -p "$cache/llama.cpp" -c conda-forge 'llama.cpp=*=cpu*' >&2
[ "$port" != prepare ] || exit 0
[ "$kind" != ollama ] || OLLAMA_HOST=127.0.0.1:$port exec "$ollama" serve

digest=$(cat "$OLLAMA_MODELS"/manifests/*/library/smollm2/latest |
  node -p 'JSON.parse(fs.readFileSync(0)).layers.find(({ mediaType }) => mediaType.endsWith(".model")).digest')
exec "$llama" --model "$OLLAMA_MODELS/blobs/${digest/:/-}" --alias smollm2 --host 127.0.0.1 --port "$port" \
  --threads 1 --parallel 1 --ctx-size 1024 --temp 0 --metrics
