"""Computes every expected value of questions.json anew from the attached files.

Run from anywhere after `npm install`: python3 test/data/questions/expected.py
Ends with exit code 1 and one line per difference when questions.json says something else.
"""

import csv
import json
import re
import statistics
import sys
from collections import Counter, defaultdict
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TABLES = ROOT / "node_modules/@observablehq/sample-datasets"
TEXTS = ROOT / "test/data/questions"
EMPTY = {"", "NaN"}
SMALL_WORDS = set("a all and any by for in is of or such that the this to with you".split())


def table(name):
    with open(TABLES / name, encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def text(path):
    return path.read_text(encoding="utf-8")


def numbers(rows, column):
    return [float(row[column]) for row in rows if row[column] not in EMPTY]


def by_group(rows, group, column, measure):
    groups = defaultdict(list)
    for row in rows:
        groups[row[group]].append(row)
    return {name: measure(numbers(members, column)) for name, members in groups.items()}


def highest(groups):
    name = max(groups, key=groups.get)
    return [name, groups[name]]


def strongest_pair(rows, columns):
    def strength(pair):
        both = [row for row in rows if row[pair[0]] not in EMPTY and row[pair[1]] not in EMPTY]
        return abs(statistics.correlation(numbers(both, pair[0]), numbers(both, pair[1])))

    pairs = [(a, b) for place, a in enumerate(columns) for b in columns[place + 1 :]]
    return list(max(pairs, key=strength))


def furthest_out(values):
    middle = statistics.median(values)
    return max(values, key=lambda value: abs(value - middle))


def direction(values):
    slope = statistics.linear_regression(range(len(values)), values).slope
    return "rising" if slope > 0 and values[-1] > values[0] else "falling"


def frequent_words(content, count):
    words = (word for word in re.findall(r"[a-z]+", content.lower()) if word not in SMALL_WORDS)
    return [word for word, _ in Counter(words).most_common(count)]


def web_addresses(content):
    return [address.rstrip("/") for address in re.findall(r"https?://([^\s>]+)", content)]


def expected():
    pizza, diamonds, cars, penguins = map(table, ["pizza.csv", "diamonds.csv", "cars.csv", "penguins.csv"])
    athletes, shares, letters = map(table, ["olympians.csv", "aapl.csv", "alphabet.csv"])
    cuts = by_group(diamonds, "cut", "price", statistics.mean)
    species = Counter(row["species"] for row in penguins)
    sizes = ["culmen_length_mm", "culmen_depth_mm", "flipper_length_mm", "body_mass_g"]
    declaration = text(TEXTS / "udhr_eng.txt")
    words = Counter(re.findall(r"[a-z]+", declaration.lower()))
    return {
        "pizza-category": highest(by_group(pizza, "category", "revenue", sum)),
        "diamond-cuts": [cuts[cut] for cut in ["Ideal", "Premium", "Very Good", "Good", "Fair"]],
        "diamond-outlier": [furthest_out(numbers(diamonds, "y"))],
        "car-power": [statistics.mean(numbers(cars, "power (hp)"))],
        "car-kilos": [max(numbers(cars, "weight (lb)")) * 0.45359237],
        "penguin-species": [species[name] for name in ["Adelie", "Gentoo", "Chinstrap"]],
        "penguin-relation": strongest_pair(penguins, sizes),
        "athletes-no-weight": [sum(row["weight"] in EMPTY for row in athletes)],
        "athletes-gold": highest(by_group(athletes, "nationality", "gold", sum)),
        "city-median": [statistics.median(numbers(table("citywages.csv"), "POP_2015"))],
        "jobless-industry": highest(
            by_group(table("industries.csv"), "industry", "unemployed", statistics.mean)
        ),
        "share-trend": [direction(numbers(shares, "Close"))],
        "letters-json": [
            f'"letter": "{letters[0]["letter"]}"',
            float(letters[0]["frequency"]),
            float(letters[-1]["frequency"]),
        ],
        "snow-days": [
            sum(row["location"] == "New York" and row["weather"] == "snow" for row in table("weather.csv"))
        ],
        "word-everyone": [words["everyone"]],
        "contract-keywords": sorted(frequent_words(text(ROOT / "node_modules/typescript/LICENSE"), 2)),
        "links": web_addresses(text(TABLES / "README.md")),
        "summary": [word for word in ["rights", "freedom"] if words[word] > 10],
        "two-lengths": [len(text(TEXTS / name).split()) for name in ["udhr_eng.txt", "udhr_spa.txt"]],
        "share-two-questions": [
            statistics.mean(numbers(shares, "Close")),
            max(shares, key=lambda row: float(row["Volume"]))["Date"],
        ],
    }


def plain(words):
    """Texts are compared as whole words: case and everything but letters and digits is left out."""
    return " " + " ".join(re.findall(r"[^\W_]+", words.lower())) + " "


def same(item, value):
    if "figure" in item:
        written = str(item["figure"])
        decimals = len(written.partition(".")[2])
        return not isinstance(value, str) and round(value, decimals) == item["figure"]
    return isinstance(value, str) and plain(item["text"]) in plain(value)


def differences(question, values):
    if values is None:
        yield "is not computed here"
        return
    if len(values) != len(question["expect"]):
        yield f"expects {len(question['expect'])} values, the files give {len(values)}: {values}"
    for item, value in zip(question["expect"], values):
        if not same(item, value):
            yield f"expects {item.get('figure', item.get('text'))} ({item['about']}), the files give {value}"
    for item in question["expect"]:
        for word in [item["text"], *item.get("or", [])] if "text" in item else []:
            if plain(word) in plain(question["ask"]):
                yield f"gives the answer away: {word}"
    for path in question["attach"]:
        if not (ROOT / path).is_file():
            yield f"attaches a missing file: {path}"


def main():
    questions = json.loads(text(HERE / "questions.json"))
    values = expected()
    found = [f"{q['id']} {line}" for q in questions for line in differences(q, values.get(q["id"]))]
    found += [f"{name} is computed but not asked" for name in values.keys() - {q["id"] for q in questions}]
    print("\n".join(found) or f"{len(questions)} questions agree with their files")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
