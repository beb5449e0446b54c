"""Why a capability gave no answer."""

__all__ = ["Failure"]


class Failure(Exception):
    """A capability refused a request, or got no answer. If it is not caught, it becomes the plugin's error."""

    def __init__(self, kind: str, message: str) -> None:
        super().__init__(kind, message)
        self.kind = kind
        """`denied`, `unavailable`, `timeout`, `not-found`, `too-large`, `invalid` or `failed`. New kinds may appear."""
        self.message = message

    def __str__(self) -> str:
        return f"{self.kind}: {self.message}"
