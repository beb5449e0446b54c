"""Converts the contract's `change` into the SDK's types."""

import json

from componentize_py_types import Err
from wit_world.imports import change as host
from wit_world.imports import facts

from . import change
from .failure import Failure


def install() -> None:
    """Connects the functions of `change`, `member.labels()` and `member.metric()` to runner."""
    change._read = _read_change
    change._read_author = lambda: _convert_identity(host.author())
    change._read_policies = lambda: _convert_policies(host.policies())
    change._read_history = _read_history
    change._read_member_metric = _read_member_metric
    change._read_fact = _read_fact
    facts.Member.labels = _read_member_labels
    facts.Member.metric = lambda member, name: change.member_metric(member.id(), name)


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


def _read_member_metric(member_id: str, name: str) -> change.Measurement:
    # The runtime traps on an argument of another type, such as the None of a participant that has no id yet.
    if not isinstance(member_id, str) or not isinstance(name, str):
        raise TypeError(f"a member's id and a metric's name must be strings, not {member_id!r} and {name!r}")
    try:
        measurement = host.member_metric(member_id, name)
    except Err as error:
        raise Failure("unavailable", error.value) from None
    return change.Measurement(measurement.value, measurement.rate, measurement.quantile)


def _read_fact(name: str) -> object:
    # The runtime traps on an argument of another type.
    if not isinstance(name, str):
        raise TypeError(f"a fact's name must be a string, not {name!r}")
    try:
        text = host.fact(name)
    except Err as error:
        raise Failure("unavailable", error.value) from None
    return json.loads(text)


def _read_history() -> list[change.HistoryEntry]:
    try:
        entries = host.history()
    except Err as error:
        raise Failure("unavailable", error.value) from None
    return [_convert_history_entry(entry) for entry in entries]


def _convert_history_entry(entry: host.HistoryEntry) -> change.HistoryEntry:
    return change.HistoryEntry(
        operation=entry.operation,
        at_ms=entry.at_ms,
        run=entry.run,
        member=entry.member,
        author=_convert_identity(entry.author),
        initiator=entry.initiator,
        labels=_convert_labels(entry.labels),
        policies=_convert_policies(entry.policies),
        override_reason=entry.override_reason,
        outcome=entry.outcome,
        has_changed_voters=entry.has_changed_voters,
    )


def _convert_identity(identity: host.Identity | None) -> change.Identity | None:
    return change.Identity(identity.user, identity.host, identity.sudo_user) if identity else None


def _convert_policies(policies: list[host.Policy]) -> list[change.Policy]:
    return [change.Policy(policy.name, policy.digest) for policy in policies]


def _convert_participant(participant: host.Participant) -> change.Participant:
    return change.Participant(participant.name, participant.id, _convert_labels(participant.labels))


def _convert_labels(labels: list[host.Label]) -> dict[str, str]:
    return {label.key: label.value for label in labels}
