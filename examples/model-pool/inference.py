"""The skill that the workers and their requester share."""

from typing import Literal

from ampmesh import Skill
from pydantic import BaseModel


class Request(BaseModel):
    model: Literal["sentiment", "places", "gaps"]
    text: str


class Reply(BaseModel):
    answer: str
    worker: str
    had_to_load: bool


infer = Skill("infer", "Runs a model on a text", input=Request, output=Reply, read_only=True, bids_see_input=True)
