"""Stores the error of a step, and rebuilds it with its class and its attributes."""

import builtins
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ...protocol.wire import AmpError, Message, mask_secrets
from ..keyed.texts import to_text

Classes = Sequence[type[Exception]]

# HTTP clients keep the credentials of a request in these fields. Only a declared class stores them.
REQUEST_FIELDS = ("headers", "request", "config", "options")
# These fields are often slots or properties, which `vars` does not list.
COMMON_FIELDS = ("code", "status", "status_code", "errno", "strerror", "filename")
# The language gives these a meaning of their own, or they cannot be built without their arguments.
UNBUILT = ("Exception", "StopIteration", "StopAsyncIteration", "ExceptionGroup")


class StepError(Exception):
    """The recorded failure of a step. `name` is the class of the exception that it raised.

    It has that exception's attributes, and is also an instance of its built-in or declared class.
    """

    def __init__(self, name: str, message: str) -> None:
        Exception.__init__(self, message)
        self.name = name

    def __str__(self) -> str:
        return Exception.__str__(self)


def describe_failure(error: Exception, declared: Classes) -> str:
    name = error.name if isinstance(error, StepError) else type(error).__name__
    failure = {"name": name, "message": mask_secrets(str(error))}
    if isinstance(error, AmpError):
        return to_text("", error.facts, failure={**failure, "code": error.code, "what": failure["message"]})

    known = [
        error_class for error_class in type(error).__mro__ if _find_class(error_class.__name__, declared) is error_class
    ]
    if known:
        failure["class"] = known[0].__name__
    return to_text("", _read_fields(error, isinstance(error, tuple(declared))), failure=failure)


def rebuild_error(failure: Message, fields: Any, declared: Classes) -> Exception:
    if "code" in failure:
        return AmpError(failure["code"], failure["message"], fields)

    own = _combine(_find_class(failure.get("class", ""), declared))
    error = own(failure["name"], failure["message"])
    for key, field in (fields or {}).items():
        # A read-only property cannot be set, and computes its own value.
        with suppress(AttributeError):
            setattr(error, key, field)
    return error


def _find_class(name: str, declared: Classes) -> type[Exception] | None:
    found = next(
        (error_class for error_class in declared if error_class.__name__ == name), getattr(builtins, name, None)
    )
    return found if isinstance(found, type) and issubclass(found, Exception) and name not in UNBUILT else None


def _combine(original: type[Exception] | None) -> type[StepError]:
    if original is not None:
        # Some classes of extension modules are final.
        with suppress(TypeError):
            return type("StepError", (StepError, original), {})
    return StepError


def _read_fields(error: Exception, is_declared: bool) -> Message:
    """Leaves out an attribute that cannot be stored, such as a socket, or that has a secret somewhere inside."""
    common = {key: field_value for key in COMMON_FIELDS if (field_value := getattr(error, key, None)) is not None}
    kept: Message = {}

    for key, given in {**common, **vars(error)}.items():
        if key.startswith("_") or (not is_declared and key in ("name", *REQUEST_FIELDS)):
            continue
        field = mask_secrets(given) if isinstance(given, str) else given
        with suppress(AmpError):
            if mask_secrets(text := to_text("", field)) == text:
                kept[key] = field
    return kept
