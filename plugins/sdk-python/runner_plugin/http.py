"""HTTP requests with text and JSON. Only a plugin that imports this module needs the capability `http`."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from json import dumps, loads
from typing import Any

from .failure import Failure

try:
    from componentize_py_types import Err
    from wit_world.imports import http as _host
except ModuleNotFoundError:
    # Outside a component, the module can still be imported, so that a test can replace its functions.
    _host = None

__all__ = ["Response", "get", "post", "request"]


@dataclass(frozen=True)
class Response:
    """An answer, read to its end. Any status is an answer."""

    status: int
    headers: dict[str, str] = field(default_factory=dict)
    """By name in lower case. The values of a repeated header are joined by commas."""
    body: bytes = b""

    @property
    def ok(self) -> bool:
        """Whether the status is from 200 to 299."""
        return 200 <= self.status < 300

    def text(self) -> str:
        """Returns the body, decoded as UTF-8."""
        return self.body.decode("utf-8", "replace")

    def json(self) -> Any:
        """Raises `ValueError` unless the answer is `ok` and JSON. For another status, use `json.loads(response.text())`."""
        # The JSON of an error page would otherwise pass for an answer.
        if not self.ok:
            raise ValueError(f"the server answered with status {self.status}")
        try:
            return loads(self.text())
        except ValueError as error:
            raise ValueError(f"the answer is not JSON: {error}") from None


def request(
    method: str,
    url: str,
    *,
    headers: Mapping[str, str] | None = None,
    json: Any = None,
    body: str | bytes | None = None,
    timeout_ms: int | None = None,
) -> Response:
    """Sends one request. Raises `Failure` if it is refused or gets no answer.

    `json` is sent with its content type. Without `timeout_ms`, the request may take what is left of the call's time.
    """
    sent = list((headers or {}).items())
    if json is not None:
        if body is not None:
            raise TypeError("http: give `json` or `body`, not both")
        body = dumps(json, allow_nan=False)
        if not any(str(name).lower() == "content-type" for name, _ in sent):
            sent.append(("content-type", "application/json"))
    content = body.encode() if isinstance(body, str) else b"" if body is None else body
    _check_arguments([method, url, *(text for header in sent for text in header)], content, timeout_ms)
    if _host is None:
        raise Failure("unavailable", "no request is sent outside a component")
    try:
        answer = _host.send(_host.Request(method, url, [_host.Header(*header) for header in sent], content, timeout_ms))
    except Err as error:
        raise Failure(error.value.kind, error.value.message) from None

    received: dict[str, str] = {}
    for header in answer.headers:
        received[header.name] = f"{received[header.name]}, {header.value}" if header.name in received else header.value
    return Response(answer.status, received, answer.body)


def get(url: str, **options: Any) -> Response:
    """Sends a GET request, with the options of `request`."""
    return request("GET", url, **options)


def post(url: str, **options: Any) -> Response:
    """Sends a POST request, with the options of `request`."""
    return request("POST", url, **options)


def _check_arguments(texts: list[Any], content: Any, timeout_ms: Any) -> None:
    """The bindings trap on a wrong type, which loses the author's line. No value is shown, as it may be a secret."""
    if not all(isinstance(text, str) for text in texts):
        raise TypeError("http: the method, the URL and the headers must be strings")
    if not isinstance(content, bytes):
        raise TypeError("http: `body` must be a string or bytes")
    if timeout_ms is not None and not (isinstance(timeout_ms, int) and 0 <= timeout_ms < 1 << 32):
        raise TypeError("http: `timeout_ms` must be a whole number of milliseconds")
