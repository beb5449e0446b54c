"""Makes `time` and `datetime` show the time of the call. WASI's clock would run on, and a sleep would use up the call."""

import datetime
import gc
import sys
import time
from collections.abc import Callable
from typing import Any

from wit_world.imports import clock

_NS_PER_SECOND = 1_000_000_000
_NS_PER_MS = 1_000_000

# The top level of a plugin's modules runs while it is built, when runner cannot be called.
_built_at_ns = time.time_ns()
_is_called = False
_slept_ns = 0


def begin_call() -> None:
    """Connects the clock to runner."""
    global _is_called, _slept_ns
    _is_called = True
    _slept_ns = 0


def read_slept_ms() -> int:
    """Returns how far `time.sleep` has moved the clock in this call."""
    return _slept_ns // _NS_PER_MS


def install() -> None:
    """Replaces the functions of the standard library that read a clock."""
    # Its first use imports a module, and in a call there are no files to import from.
    time.strptime("0", "%S")

    for name, read in {"time": _read_wall_ns, "monotonic": _read_elapsed_ns, "perf_counter": _read_elapsed_ns}.items():
        setattr(time, f"{name}_ns", read)
        setattr(time, name, _convert_to_seconds(read))
    for name in ("gmtime", "localtime", "ctime"):
        setattr(time, name, _default_to_now(getattr(time, name)))
    asctime = time.asctime
    strftime = time.strftime
    vars(time).update(
        sleep=_sleep,
        asctime=lambda moment=None: asctime(moment or time.localtime()),
        strftime=lambda form, moment=None: strftime(form, moment or time.localtime()),
    )

    _set_class_method(datetime.date, "today", lambda cls: cls.fromtimestamp(time.time()))
    _set_class_method(datetime.datetime, "now", lambda cls, tz=None: cls.fromtimestamp(time.time(), tz))
    # The local time zone is UTC.
    _set_class_method(datetime.datetime, "utcnow", lambda cls: cls.fromtimestamp(time.time()))


def _read_wall_ns() -> int:
    return (clock.now_ms() * _NS_PER_MS if _is_called else _built_at_ns) + _slept_ns


def _read_elapsed_ns() -> int:
    return _slept_ns


def _sleep(seconds: float) -> None:
    global _slept_ns
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    _slept_ns += round(seconds * _NS_PER_SECOND)


def _convert_to_seconds(read_ns: Callable[[], int]) -> Callable[[], float]:
    # Like the built-in function, a static method does not bind `self` if a class keeps it as an attribute.
    return staticmethod(lambda: read_ns() / _NS_PER_SECOND)


def _default_to_now(convert: Callable[[float], Any]) -> Callable[..., Any]:
    # `logging.Formatter.converter` is such an attribute.
    return staticmethod(lambda seconds=None: convert(time.time() if seconds is None else seconds))


def _set_class_method(owner: type, name: str, method: Callable[..., Any]) -> None:
    """Changes a built-in class, which refuses `setattr`. A subclass would fail `isinstance` for the original's values."""
    (attributes,) = gc.get_referents(vars(owner))
    attributes[name] = classmethod(method)
    sys._clear_type_cache()
