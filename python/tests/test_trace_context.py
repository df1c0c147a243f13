from ampmesh.protocol.trace_context import read_trace_context

IDS = f"{'a' * 32}-{'b' * 16}-01"


def test_a_later_version_is_read_and_an_invalid_one_starts_a_new_trace() -> None:
    assert read_trace_context(f"07-{IDS}-more", f"a=1,b={'x' * 600}") == (f"00-{IDS}", "a=1")
    for invalid in ("nonsense", f"ff-{IDS}", f"00-{IDS}-more", None):
        assert read_trace_context(invalid, "a=1") == (None, None)
