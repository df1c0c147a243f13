"""Three small models. `python models.py` downloads them."""

from collections.abc import Callable

from transformers import logging, pipeline

logging.set_verbosity_error()
logging.disable_progress_bar()

Model = Callable[[str], str]


def load_sentiment() -> Model:
    classify = pipeline("text-classification", "distilbert/distilbert-base-uncased-finetuned-sst-2-english")
    return lambda text: classify(text)[0]["label"].lower()


def load_places() -> Model:
    tag = pipeline("token-classification", "dslim/bert-base-NER", aggregation_strategy="first")
    return lambda text: ", ".join(one["word"] for one in tag(text) if one["entity_group"] == "LOC")


def load_gaps() -> Model:
    fill = pipeline("fill-mask", "distilbert/distilbert-base-uncased")
    return lambda text: fill(text)[0]["token_str"]


LOADERS = {"sentiment": load_sentiment, "places": load_places, "gaps": load_gaps}

if __name__ == "__main__":
    for load in LOADERS.values():
        load()
