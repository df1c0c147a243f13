"""The exports name `ampmesh` as their module, and stored steps keep the names that earlier releases read."""

import inspect
import pickle
import typing

import pytest

import ampmesh
from ampmesh.define.journal.recording import _pack, _unpack

EXPORTS = [getattr(ampmesh, name) for name in ampmesh.__all__]
CLASSES = [one for one in EXPORTS if inspect.isclass(one) and not typing.get_args(one)]


@pytest.mark.parametrize("export", [*CLASSES, ampmesh.start_mesh])
def test_an_export_is_pickled_by_its_public_name_and_its_annotations_resolve(export: typing.Any) -> None:
    assert export.__module__ == "ampmesh"
    assert pickle.loads(pickle.dumps(export)) is export
    assert typing.get_type_hints(export).keys() >= vars(export).get("__annotations__", {}).keys()


@pytest.mark.parametrize(
    ("value", "kind"),
    [
        (ampmesh.Usage(1, 2, 3, []), "ampmesh.account:Usage"),
        (ampmesh.Peer("did", "ann"), "ampmesh.directory:Peer"),
        (ampmesh.Coalition({}, {}), "ampmesh.calls:Coalition"),
    ],
)
def test_a_stored_step_names_a_class_as_earlier_releases_do(value: object, kind: str) -> None:
    packed = _pack(value)
    assert packed[0] == kind
    assert _unpack(packed, None) == value


def test_a_stored_step_may_lack_newer_fields_or_have_them_aside() -> None:
    empty = ["dict", {}]
    stored = ["ampmesh.calls:Coalition", {"results": empty, "workers": empty}, {"receipt": ["dict", {"mesh": "a"}]}]
    read = _unpack(stored, None)
    assert (read.price, read.receipt) == (None, {"mesh": "a"})
