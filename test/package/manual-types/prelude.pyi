"""The names that the manual's Python blocks use without declaring them. They stand for the reader's own code."""

from collections.abc import Awaitable, Callable
from typing import Any

from ampmesh import Agent, Skill
from pydantic import BaseModel

class _Query(BaseModel):
    text: str

class _Receipt(BaseModel):
    id: str

class _Team(BaseModel):
    team: str

class _Limiter:
    async def run[Result](self, job: Callable[[], Awaitable[Result]]) -> Result: ...

adviser: Agent
agent: Agent
janitor: Agent
sorter: Agent

SETTLE: Skill[str, str]
advise: Skill[str, str]
book: Skill[_Query, _Receipt]
cancel: Skill[_Receipt, str]
classify: Skill[_Query, _Team]
sort: Skill[str, str]
summarise: Skill[str, str]

claim: str
limiter: _Limiter
messages: list[dict[str, str]]
model: str
numbers: dict[str, int]
openai: Any
question: str
server: str
tickets: list[_Query]
trip: _Query
voters: list[str]

async def drain(server: str) -> None: ...
def make_thumbnail(file: str) -> str: ...
async def probe(subject: str) -> str: ...
def shopping_list(recipe: str, change: str | None) -> str: ...
async def undrain(server: str) -> None: ...
