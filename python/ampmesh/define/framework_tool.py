"""A skill as a function that an LLM framework can call."""

import dataclasses
import inspect
from collections.abc import Awaitable, Callable
from typing import Annotated, Any

from ..calls.values import show
from ..protocol.wire import AmpError
from ..request.ownership import agreeing_with, note_maker
from .calling import CallOptions, SkillCaller
from .typed import Skill


def to_tool(
    skill: Skill[Any, Any], find_caller: Callable[[], SkillCaller], options: CallOptions
) -> Callable[..., Awaitable[str]]:
    """LLM frameworks read a function's name, docstring and signature."""
    fields: dict[str, Any] = {} if skill.input is str else skill.input.model_fields
    told: tuple[type[Exception], ...] = (AmpError, ValueError, *skill.options.get("errors", []))
    made_in = note_maker()

    async def run(*given: Any, **named: Any) -> str:
        items: list[Any] = []

        async def collect(item: Any) -> None:
            items.append(item)

        arguments = {**dict(zip(fields or ["text"], given, strict=False)), **named}
        own = dataclasses.replace(options, on_item=collect if skill.is_stream else None, on_restart=items.clear)
        # A tool of another request is the program's mistake, which an LLM cannot repair.
        in_request = agreeing_with(made_in)
        try:
            keys = {
                name: field.validation_alias if isinstance(field.validation_alias, str) else name
                for name, field in fields.items()
            }
            input = (
                arguments["text"]
                if skill.input is str
                else skill.input(**{keys.get(k, k): v for k, v in arguments.items()})
            )
            with in_request:
                output = await find_caller().call(skill, input, own)
        except told as error:
            return f"{type(error).__name__}: {error}"
        shown = [
            item.model_dump(by_alias=True) if hasattr(item, "model_dump") else item
            for item in (items if skill.is_stream else [output])
        ]
        return show(shown if skill.is_stream else shown[0])

    def describe(name: str, field: Any) -> inspect.Parameter:
        from pydantic import Field

        default = inspect.Parameter.empty if field.is_required() else field.get_default(call_default_factory=True)
        # Some frameworks read constraints only from a `Field`.
        described: Any = Field(description=field.description)
        described.metadata = list(field.metadata)
        annotation = Annotated[(field.annotation, described)]
        return inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation)

    text = inspect.Parameter("text", inspect.Parameter.KEYWORD_ONLY, annotation=str)
    parameters = [text] if skill.input is str else [describe(*field) for field in fields.items()]
    run.__name__ = run.__qualname__ = skill.name
    run.__doc__ = skill.description
    run.__annotations__ = {**{parameter.name: parameter.annotation for parameter in parameters}, "return": str}
    vars(run)["__signature__"] = inspect.Signature(parameters, return_annotation=str)
    return run
