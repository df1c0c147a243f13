"""Writes synonyms.txt from words.bin and WordNet: python3 make-synonyms.py /usr/share/wordnet. See README.md.

The table alone puts "buy" as near to "sell" as to "purchase", and WordNet alone joins words by senses that nobody
means. Two words are synonyms here when both say so.
"""
import collections
import functools
import importlib
import itertools
import pathlib
import re
import sys
import numpy as np

HERE = pathlib.Path(__file__).parent
KINDS = {"1": "noun", "2": "verb", "3": "adj", "4": "adv", "5": "adj"}
COSINE_MIN = 0.5
DERIVED_COSINE_MIN = 0.65
# The shared senses make at least this part of each word's uses: "father" and "mother" share a rare verb.
SHARE_MIN = 0.35


def open_table():
    """From a word to its unit vector, or None. The format is in ../word-table.ts."""
    data, hash_word = (HERE / "words.bin").read_bytes(), importlib.import_module("make-table").hash_word
    count = int.from_bytes(data[8:12], "big")
    rows = np.frombuffer(data, np.uint8, offset=12 + 4 * count).reshape(count, -1)[:, 6:]
    vectors = np.hstack([rows >> 4, rows & 15]).astype(np.float32) - 7.5
    vectors /= np.linalg.norm(vectors, axis=1, keepdims=True)
    by_hash = dict(zip(np.frombuffer(data, ">u4", count, 12).tolist(), vectors))
    return functools.cache(lambda word: by_hash.get(hash_word(word)))


def read_rows(file):
    return (line.split() for line in open(file) if line[0] != " ")


def count_uses(wordnet):
    """By word and sense: how often WordNet's texts use it so, and a little more for the senses that are listed first."""
    counted = {(key.split("%")[0], KINDS[key.split("%")[1][0]], int(rank)): int(count) for key, rank, count in read_rows(wordnet / "cntlist.rev")}
    uses = collections.defaultdict(dict)
    for kind in sorted(set(KINDS.values())):
        for row in read_rows(wordnet / f"index.{kind}"):
            for rank, sense in enumerate(row[-int(row[2]) :], 1):
                uses[row[0]][kind, sense] = counted.get((row[0], kind, rank), 0) + 1 / rank**2
    return uses


def list_derived(wordnet):
    """A verb and the noun for its deed, as WordNet links them: "install" and "installation"."""
    names = lambda row: [name for name in row[4 : 4 + 2 * int(row[3], 16) : 2] if re.fullmatch("[a-z]{4,}", name)]
    nouns = {row[0]: names(row) for row in read_rows(wordnet / "data.noun")}
    for row in read_rows(wordnet / "data.verb"):
        linked = [noun for sign, to, kind in zip(row, row[1:], row[2:]) if (sign, kind) == ("+", "n") for noun in nouns.get(to, [])]
        for verb, noun in itertools.product(names(row), linked):
            if noun != verb and noun.startswith(verb[: max(4, len(verb) - 2)]) and re.search("(ion|ment|al|[ae]nce|ery|ure|age)$", noun):
                yield sorted((verb, noun))


def main(wordnet):
    vector_of, uses, synonyms = open_table(), count_uses(wordnet), collections.defaultdict(set)
    share = lambda word, other: sum(count for sense, count in uses[word].items() if sense in uses[other]) / sum(uses[word].values())
    for row in (row for kind in set(KINDS.values()) for row in read_rows(wordnet / f"data.{kind}")):
        if row[1] in ("23", "28"):  # numbers, units and times: "millions" shares a sense with "billions"
            continue
        names = {name.split("(")[0] for name in row[4 : 4 + 2 * int(row[3], 16) : 2]}
        words = [name for name in names if re.fullmatch("[a-z]{3,}", name) and vector_of(name) is not None]
        for one, other in itertools.combinations(sorted(words), 2):
            is_usual = all(share(a, b) >= SHARE_MIN and not re.fullmatch("(un|in|im|non|dis|de|re)", b.removesuffix(a)) for a, b in ((one, other), (other, one)))
            if is_usual and vector_of(one) @ vector_of(other) >= COSINE_MIN:
                synonyms[one].add(other)
    for one, other in list_derived(wordnet):
        if vector_of(one) is not None and vector_of(other) is not None and vector_of(one) @ vector_of(other) >= DERIVED_COSINE_MIN:
            synonyms[one].add(other)
    (HERE / "synonyms.txt").write_text("".join(f"{word} {' '.join(sorted(synonyms[word]))}\n" for word in sorted(synonyms)))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
