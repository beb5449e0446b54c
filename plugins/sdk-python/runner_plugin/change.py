"""The change of the members that a call is about. It needs no grant."""

from collections.abc import Callable
from dataclasses import dataclass, field

__all__ = ["Change", "Participant", "current"]


@dataclass(frozen=True)
class Participant:
    """A member that is in the cluster before or after the change."""

    name: str
    id: str | None = None
    """Its member id; None before it has been added."""
    labels: dict[str, str] = field(default_factory=dict)
    """The labels of its Node. Those of the member that joins include the run's labels."""


@dataclass(frozen=True)
class Change:
    """A change of the members."""

    operation: str
    """`join`, `replace`, `promote` or `remove`. New ones may appear in any release."""
    run: str = ""
    """The run's id."""
    initiator: str = "operator"
    """Who began the run: `operator` or `watcher`."""
    labels: dict[str, str] = field(default_factory=dict)
    """The run's labels, from `--label`."""
    joining: Participant | None = None
    """The member that joins or is promoted; None in a removal."""
    leaving: Participant | None = None
    """The member that is removed or replaced."""
    leaving_is_lost: bool = False
    """Whether that member leaves because it is down."""
    voters_after: list[Participant] = field(default_factory=list)
    """The voters as they will be if the run succeeds."""
    override_reason: str | None = None
    """Why the operator overrides the policy; None if it is obeyed."""


_read: Callable[[], Change | None] | None = None


def current() -> Change | None:
    """Returns the change. None if the call is about none, like the news of a lost voter, and outside a component."""
    return _read() if _read else None
