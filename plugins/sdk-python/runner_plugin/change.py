"""The change of the members that a call is about. It needs no grant."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from .failure import Failure

__all__ = [
    "Change",
    "HistoryEntry",
    "Identity",
    "Measurement",
    "Participant",
    "Policy",
    "author",
    "current",
    "fact",
    "history",
    "member_metric",
    "policies",
]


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


@dataclass(frozen=True)
class Identity:
    """A user on a machine, as that machine has said. It proves nothing."""

    user: str
    host: str
    sudo_user: str | None = None
    """Who has called `sudo`."""


@dataclass(frozen=True)
class Policy:
    """The name of a policy and the digest of its content."""

    name: str
    digest: str
    """`sha256:` and 64 hexadecimal digits."""


@dataclass(frozen=True)
class HistoryEntry:
    """An entry of the cluster's history."""

    operation: str
    """That of a `Change`, `recover`, `policy`, or `unrecorded` for another tool's change. New ones may appear."""
    at_ms: int
    """When the change was made, or an unrecorded one was noticed, in milliseconds since 1970 (UTC)."""
    run: str | None = None
    """The run's id."""
    member: str | None = None
    """The name of the member that the run was about."""
    author: Identity | None = None
    """None for an unrecorded change."""
    initiator: str | None = None
    """`operator` or `watcher`; None for an unrecorded change."""
    labels: dict[str, str] = field(default_factory=dict)
    """The run's labels."""
    policies: list[Policy] = field(default_factory=list)
    """The policies of the run. For a change of policies: the new ones."""
    override_reason: str | None = None
    """Why the operator overrode the policy; None if it was obeyed."""
    outcome: str | None = None
    """How the run ended; None if it is unfinished or unrecorded."""
    has_changed_voters: bool = False
    """Whether a member has got or lost a vote. False for a standby, an undone join and a change of policies."""


@dataclass(frozen=True)
class Measurement:
    """One of a member's metrics. runner reads it once a second, if the plugin's entry names it under `metrics`."""

    value: float
    """The latest value. For a histogram, the number of its observations."""
    rate: float | None = None
    """How much `value` has grown per second in the window. None until the readings span the window."""
    quantile: float | None = None
    """The entry's quantile of a histogram's observations in the window.

    None until the readings span the window, and while the window has fewer than 10 observations.
    """


_read: Callable[[], Change | None] | None = None
_read_author: Callable[[], Identity | None] | None = None
_read_policies: Callable[[], list[Policy]] | None = None
_read_history: Callable[[], list[HistoryEntry]] | None = None
_read_member_metric: Callable[[str, str], Measurement] | None = None
_read_fact: Callable[[str], Any] | None = None


def current() -> Change | None:
    """Returns the change. None if the call is about none, like the news of a lost voter, and outside a component."""
    return _read() if _read else None


def author() -> Identity | None:
    """Returns who runs the command. None if that is not known, and outside a component. Needs contract 0.1.3."""
    return _read_author() if _read_author else None


def policies() -> list[Policy]:
    """Returns the policies of the run; none outside a component. Needs contract 0.1.3.

    For a change of policies, returns those that have come, or else those that have gone.
    """
    return _read_policies() if _read_policies else []


def history() -> list[HistoryEntry]:
    """Returns the newest 20 entries that have changed the voters and the newest 20 others. Needs contract 0.1.3.

    The oldest is first, and this run's own is left out. Raises a `Failure` of the kind `unavailable` if the history is
    not known. Never treat that as an empty history.
    """
    if _read_history is None:
        raise Failure("unavailable", "there is no history outside a component")
    return _read_history()


def member_metric(member_id: str, name: str) -> Measurement:
    """Returns the metric that the plugin's entry calls `name`, of the member with this id. Needs contract 0.1.4.

    Raises a `Failure` of the kind `unavailable` if the metric is not known. Never treat that as zero.
    """
    if _read_member_metric is None:
        raise Failure("unavailable", "there are no metrics outside a component")
    return _read_member_metric(member_id, name)


def fact(name: str) -> Any:
    """Returns the fact that rules know as `change.NAME`, or None if it is absent. Needs contract 0.1.5.

    Raises a `Failure` of the kind `unavailable` if this runner has no such fact, or if the call is about no change.
    """
    if _read_fact is None:
        raise Failure("unavailable", "there are no facts outside a component")
    return _read_fact(name)
