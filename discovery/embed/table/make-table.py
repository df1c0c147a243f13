"""Distils words.bin from the sentence model: python3 make-table.py /usr/share/dict/scowl /usr/share/wordnet. See README.md."""
import functools
import pathlib
import re
import struct
import sys
import numpy as np
from minilm import VOCABULARY, embed, pieces_of

# As in ../word-table.ts, which finds such forms by their base.
ENDINGS = [one.split(":") for one in "s: es: ies:y ied:y ed:e ed: ing:e ing: ly: ness: est: iest:y".split()]


def bases_of(word):
    return [word[: -len(end)] + base for end, base in ENDINGS if word.endswith(end) and len(word) - len(end) >= 3]


def list_words(scowl):
    """The model's own words, which come commonest first; then those of a middle-sized dictionary."""
    words = {word: None for word in VOCABULARY if re.fullmatch("[a-z][a-z0-9]+|[0-9][a-z]+", word)}
    files = [file for kind in ("english", "american", "british") for file in scowl.glob(f"{kind}-words.*")]
    listed = {word for file in files if int(file.suffix[1:]) <= 50 for word in file.read_text("latin1").split()}
    if not listed:
        sys.exit(f"{scowl} holds no word lists: install Debian's scowl.")
    for word in sorted(listed, key=lambda word: (len(word), word)):
        if re.fullmatch("[a-z]{3,}", word) and not any(base in words for base in bases_of(word)):
            words[word] = None
    return list(words)


def weigh(words, vectors):
    """How much the model heeds each word among five others drawn by lot: "boat" 0.4, "although" 0.06."""
    lots, mean, weights = np.random.default_rng(1), vectors.mean(0), np.zeros(len(words))
    bags = np.concatenate([lots.permutation(len(words)) for _ in range(3)]).reshape(-1, 6)
    for bag, whole in zip(bags, embed([[VOCABULARY[words[at]] for at in bag] for bag in bags])):
        weights[bag] += np.linalg.lstsq(np.vstack([vectors[bag], mean]).T, whole, rcond=None)[0][:6] / 3
    return weights


def reduce(vectors, often):
    """256 principal components, common words counting more. The first seven are shared by all texts and go."""
    centred = vectors - often @ vectors / often.sum()
    sizes, axes = np.linalg.eigh((centred.T * often) @ centred)
    return (centred @ axes[:, ::-1][:, 7:263]) / sizes[::-1][7:263] ** 0.25


def unit(vectors):
    return vectors / (np.linalg.norm(vectors, axis=-1, keepdims=True) + 1e-9)


def add_definitions(words, vectors, weights, wordnet):
    """A word alone tells the model little.

    Each word moves towards its definitions, and towards definitions that contain it.
    """
    ranks = {word: rank for rank, word in enumerate(words)}
    find = functools.cache(lambda word: next((ranks[one] for one in [word, *bases_of(word)] if one in ranks), None))
    directions, weighted = unit(vectors), vectors * weights[:, None]
    defined, used = np.zeros_like(vectors), np.zeros_like(vectors)
    for line in (line for kind in ("noun", "verb", "adj") for line in open(wordnet / f"data.{kind}")):
        if line[0] == " " or " @i " in line:  # the licence; persons and places
            continue
        fields, definition = line.split(), line.split("|", 1)[1].split('"')[0]
        names = fields[4 : 4 + 2 * int(fields[3], 16) : 2]
        own = {ranks[name] for name in names if name in ranks}
        if not own:
            continue
        rows = [*own, *{find(word) for word in re.findall("[a-z]{3,}", " ".join(names) + definition)} - own - {None}]
        others = unit(weighted[rows].sum(0) - weighted[rows])
        # A sense that the model does not see in the word counts little.
        others *= (others * directions[rows]).sum(1, keepdims=True).clip(0) + 0.05
        used[rows] += others
        defined[rows[: len(own)]] += others[: len(own)]
    return unit(directions + 0.4 * unit(defined) + 0.5 * unit(used)) * np.linalg.norm(vectors, axis=1, keepdims=True)


def hash_word(word):
    """FNV-1a."""
    value = 0x811C9DC5
    for byte in word.encode():
        value = (value ^ byte) * 0x01000193 % 2**32
    return value


def main(scowl, wordnet):
    words = list_words(scowl)
    vectors = embed([pieces_of(word) for word in words])
    weights = weigh(words[:12_000], vectors)
    # Rarer words count as the rarest that were weighed.
    weights = np.pad(weights.clip(0.02), (0, len(words) - len(weights)), constant_values=weights[-2_000:].mean())
    often = (500 / (np.minimum(np.arange(len(words)), 22_000) + 550)).astype(np.float32)  # by Zipf's law
    rows = add_definitions(words, reduce(vectors, often), weights * (1 - often), wordnet)
    rows = (rows - often @ rows / often.sum()) * weights[:, None]
    # Sixteen steps of a third of a deviation lose least of normally distributed numbers.
    scales = rows.std(1) / 3
    steps = np.floor(rows / scales[:, None] + 8).clip(0, 15).astype(np.uint8)
    packed = steps[:, 0::2] << 4 | steps[:, 1::2]
    # Of two words with one hash the commoner stays.
    ranks = sorted({hash_word(word): rank for rank, word in reversed(list(enumerate(words)))}.items())
    with open(pathlib.Path(__file__).with_name("words.bin"), "wb") as file:
        file.write(struct.pack(f">4sII{len(ranks)}I", b"AMPW", 1, len(ranks), *(value for value, _ in ranks)))
        file.writelines(struct.pack(">Hf", rank, scales[rank]) + packed[rank].tobytes() for _, rank in ranks)


if __name__ == "__main__":
    main(*map(pathlib.Path, sys.argv[1:]))
