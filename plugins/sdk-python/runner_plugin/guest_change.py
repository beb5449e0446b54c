"""Converts the contract's `change` into the SDK's types."""

from wit_world.imports import change as host
from wit_world.imports import facts

from . import change


def install() -> None:
    """Connects `change.current()` and `member.labels()` to runner."""
    change._read = _read_change
    facts.Member.labels = _read_member_labels


def _read_change() -> change.Change | None:
    operation = host.operation()
    if not operation:
        return None
    joining = host.joining()
    leaving = host.leaving()
    return change.Change(
        operation=operation,
        run=host.run(),
        initiator=host.initiator(),
        labels=_convert_labels(host.labels()),
        joining=_convert_participant(joining) if joining else None,
        leaving=_convert_participant(leaving) if leaving else None,
        leaving_is_lost=host.leaving_is_lost(),
        voters_after=[_convert_participant(voter) for voter in host.voters_after()],
        override_reason=host.override_reason(),
    )


def _read_member_labels(member: facts.Member) -> dict[str, str]:
    return _convert_labels(host.member_labels(member.id()))


def _convert_participant(participant: host.Participant) -> change.Participant:
    return change.Participant(participant.name, participant.id, _convert_labels(participant.labels))


def _convert_labels(labels: list[host.Label]) -> dict[str, str]:
    return {label.key: label.value for label in labels}
