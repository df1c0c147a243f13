"""`python worker.py NAME`: a worker with memory for one model. It bids by what it has loaded."""

import sys

from ampmesh import Agent, CallForBids
from inference import Reply, Request, infer
from models import LOADERS, Model

worker = Agent(sys.argv[1], at_once=1)
chosen: str | None = None
"""The name of the model that is in memory, or is being loaded."""
model: Model | None = None


@worker.on_bid
def bid(call: CallForBids) -> float:
    # A score grows with the square of the bid. So the worker that has the model is worth a wait of 8 requests
    # against an empty worker, and of 80 against one that would have to drop another model.
    if call.input.model == chosen:
        return 0.9
    return 0.3 if chosen is None else 0.1


@worker.skill(infer)
def answer(request: Request) -> Reply:
    global chosen, model

    if request.model != chosen:
        chosen = request.model
        model = None

    had_to_load = model is None
    if model is None:
        model = LOADERS[request.model]()
    return Reply(answer=model(request.text), worker=worker.name, had_to_load=had_to_load)


worker.run()
