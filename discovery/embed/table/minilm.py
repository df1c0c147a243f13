"""all-MiniLM-L6-v2 in NumPy, for many short texts at once. The weights come from the Hugging Face hub."""
import json
import pathlib
import numpy as np
from huggingface_hub import snapshot_download

FOLDER = pathlib.Path(snapshot_download("sentence-transformers/all-MiniLM-L6-v2", allow_patterns=["tokenizer.json", "model.safetensors"]))
VOCABULARY = json.loads((FOLDER / "tokenizer.json").read_text())["model"]["vocab"]


def read_weights():
    """The safetensors format: the length of a JSON header, the header, the numbers. The table was made at half precision."""
    data = (FOLDER / "model.safetensors").read_bytes()
    start = 8 + int.from_bytes(data[:8], "little")
    return {
        name: np.frombuffer(data[start + t["data_offsets"][0] : start + t["data_offsets"][1]], np.float32)
        .reshape(t["shape"]).astype(np.float16).astype(np.float32)
        for name, t in json.loads(data[8:start]).items() if t.get("dtype") == "F32"
    }


WEIGHTS = read_weights()


def pieces_of(word):
    """WordPiece: the longest known beginning, again and again."""
    pieces, mark = [], ""
    while word:
        end = next((end for end in range(len(word), 0, -1) if mark + word[:end] in VOCABULARY), None)
        if end is None:
            return [VOCABULARY["[UNK]"]]
        pieces.append(VOCABULARY[mark + word[:end]])
        word, mark = word[end:], "##"
    return pieces


def embed(texts):
    """A unit vector for each list of pieces. Texts of one length go together, so none is padded."""
    out = np.zeros((len(texts), 384), np.float32)
    for length in sorted({len(text) for text in texts}):
        rows = [at for at, text in enumerate(texts) if len(text) == length]
        step = max(1, 512 // (length + 2))
        for batch in (rows[at : at + step] for at in range(0, len(rows), step)):
            out[batch] = forward(np.array([[VOCABULARY["[CLS]"], *texts[at], VOCABULARY["[SEP]"]] for at in batch]))
    return out / np.linalg.norm(out, axis=1, keepdims=True)


def forward(ids):
    count, length = ids.shape
    table = lambda name: WEIGHTS[f"embeddings.{name}_embeddings.weight"]
    x = table("word")[ids] + table("position")[:length] + table("token_type")[0]
    x = normalise(x.reshape(-1, 384), "embeddings")
    for layer in (f"encoder.layer.{at}" for at in range(6)):
        q, k, v = (dense(x, f"{layer}.attention.self.{name}").reshape(count, length, 12, 32).swapaxes(1, 2)
                   for name in ("query", "key", "value"))
        scores = q @ k.swapaxes(2, 3) / 32**0.5
        shares = np.exp(scores - scores.max(-1, keepdims=True))
        heard = (shares / shares.sum(-1, keepdims=True) @ v).swapaxes(1, 2).reshape(-1, 384)
        x = normalise(x + dense(heard, f"{layer}.attention.output.dense"), f"{layer}.attention.output")
        h = dense(x, f"{layer}.intermediate.dense")
        h *= 0.5 + 0.5 * np.tanh(h * (0.7978846 + 0.0356774 * h * h))  # GELU
        x = normalise(x + dense(h, f"{layer}.output.dense"), f"{layer}.output")
    return x.reshape(count, length, 384).mean(1)


def dense(x, name):
    return x @ WEIGHTS[f"{name}.weight"].T + WEIGHTS[f"{name}.bias"]


def normalise(x, name):
    x = (x - x.mean(1, keepdims=True)) / np.sqrt(x.var(1, keepdims=True) + 1e-12)
    return x * WEIGHTS[f"{name}.LayerNorm.weight"] + WEIGHTS[f"{name}.LayerNorm.bias"]
