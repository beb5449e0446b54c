"""The secrets that the operator has granted. Only a plugin that imports this module needs the capability `secrets`."""

from typing import Protocol

from .failure import Failure

try:
    from componentize_py_types import Err
    from wit_world.imports import secrets as _host
except ModuleNotFoundError:
    # Outside a component, the module can still be imported, so that a test can replace its functions.
    _host = None

__all__ = ["Secret", "get"]


class Secret(Protocol):
    """A secret that is not read yet."""

    def reveal(self) -> str:
        """Returns its text. runner redacts the text from what the plugin logs and answers."""


def get(name: str) -> Secret:
    """Returns the secret with this name. Raises `Failure` if it is not granted."""
    if _host is None:
        raise Failure("unavailable", "there are no secrets outside a component")
    try:
        return _host.get(name)
    except Err as error:
        raise Failure(error.value.kind, error.value.message) from None
