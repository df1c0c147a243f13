"""Gives the package's exports the module `ampmesh`, so that pickles and tracebacks name no inner module."""

import inspect
from collections.abc import Iterable

# Maps each exported class to the module that defines it.
_defined_in: dict[type, str] = {}


def adopt_exports(exports: Iterable[object]) -> None:
    for export in exports:
        if inspect.isfunction(export):
            export.__module__ = "ampmesh"
        elif isinstance(export, type) and export.__module__.startswith("ampmesh."):
            _defined_in[export] = export.__module__
            export.__module__ = "ampmesh"


def find_defining_module(kind: type) -> str:
    return _defined_in.get(kind, kind.__module__)
