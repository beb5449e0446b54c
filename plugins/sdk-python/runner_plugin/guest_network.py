"""Sends the requests of `urllib.request` and `requests` through runner. A plugin has neither sockets nor `ssl`."""

import http.client
import io
import socket
import sys
import urllib.error
import urllib.request
from collections.abc import Mapping
from typing import Any, NoReturn

from . import guest_clock
from .failure import Failure

try:
    from . import http as _runner_http
except ImportError:
    # The bindings have only the capabilities that the project declares.
    _runner_http = None  # type: ignore[assignment]

_WAY_ON = "send requests with runner_plugin.http, urllib.request or requests"
_UNDECLARED = 'to send requests, add "http" to the capabilities in runner-plugin.toml'

# These describe the connection, which is runner's. runner does not unpack a compressed response.
_TRANSPORT_HEADERS = {"accept-encoding", "connection", "content-length", "host", "transfer-encoding"}

_MS_PER_SECOND = 1000

# How much of the plugin's sleep runner has really waited.
_waited_ms = 0


class _ReceivedBytes:
    """Stands for the socket from which `http.client` reads a response."""

    def __init__(self, received: bytes) -> None:
        self._received = received

    def makefile(self, _mode: str) -> io.BytesIO:
        return io.BytesIO(self._received)


def _read_body(body: Any) -> bytes:
    if body is None:
        return b""
    if hasattr(body, "read"):
        return _read_body(body.read())
    if isinstance(body, str):
        return body.encode()
    if isinstance(body, bytes | bytearray | memoryview):
        return bytes(body)
    return b"".join(_read_body(chunk) for chunk in body)


def _take_delay_ms() -> int:
    """Returns how long the plugin has slept since its last request."""
    global _waited_ms
    delay_ms = guest_clock.read_slept_ms() - _waited_ms
    _waited_ms += delay_ms
    return delay_ms


def _send(method: str, url: str, headers: Mapping[str, Any], body: Any, timeout: object) -> http.client.HTTPResponse:
    """Sends a request. Raises `TimeoutError` or `URLError` if it is refused or gets no answer."""
    if _runner_http is None:
        raise urllib.error.URLError(_UNDECLARED)
    sent = {}
    for name, value in headers.items():
        if name.lower() not in _TRANSPORT_HEADERS:
            sent[name] = value.decode() if isinstance(value, bytes) else str(value)
    # `time.sleep` does not wait, so a retry would follow at once. runner waits instead, which counts towards the timeout.
    delay_ms = _take_delay_ms()
    if delay_ms > 0:
        sent["runner-delay-ms"] = str(delay_ms)
    timeout_ms = delay_ms + round(timeout * _MS_PER_SECOND) if isinstance(timeout, int | float) else None
    try:
        answer = _runner_http.request(method, url, headers=sent, body=_read_body(body), timeout_ms=timeout_ms)
    except Failure as failure:
        if failure.kind == "timeout":
            raise TimeoutError(str(failure)) from None
        raise urllib.error.URLError(failure) from None

    lines = [f"HTTP/1.1 {answer.status} {http.client.responses.get(answer.status, '')}"]
    lines += [f"{name}: {value}" for name, value in answer.headers.items() if name != "transfer-encoding"]
    head = "\r\n".join([*lines, "", ""]).encode()
    response = http.client.HTTPResponse(_ReceivedBytes(head + answer.body), method=method)  # type: ignore[arg-type]
    response.begin()
    return response


class _Handler(urllib.request.HTTPHandler):
    """Takes the place of urllib's handlers for http:// and https://."""

    def __init__(self, debuglevel: int = 0, **_tls_options: Any) -> None:
        super().__init__(debuglevel)

    def http_open(self, req: urllib.request.Request) -> http.client.HTTPResponse:
        response = _send(req.get_method(), req.full_url, dict(req.header_items()), req.data, req.timeout)
        # urllib's own handlers set these.
        vars(response).update(url=req.full_url, msg=response.reason)
        return response

    https_open = http_open
    https_request = urllib.request.HTTPHandler.http_request


class _HttpsConnection(http.client.HTTPConnection):
    """Exists only with `ssl`, but libraries derive from it when they are imported. Connecting fails as for http://."""

    def __init__(self, host: str, port: int | None = None, **_options: Any) -> None:
        super().__init__(host, port)


class _MissingSsl:
    """Explains a failed `import ssl`. The error stays an `ImportError`, because libraries catch that."""

    def find_spec(self, name: str, *_where: object) -> None:
        if name == "ssl":
            raise ModuleNotFoundError(f"a plugin has no ssl, because runner makes the connections: {_WAY_ON}", name=name)


def _refuse_socket(*_arguments: object, **_options: object) -> NoReturn:
    raise PermissionError(f"a plugin has no sockets: {_WAY_ON}")


def _send_for_urllib3(request: Any, timeout: float | None) -> Any:
    """Sends a request of `requests` once, with the response and the errors of urllib3."""
    urllib3 = sys.modules["urllib3"]
    try:
        response = _send(request.method, request.url, request.headers, request.body, timeout)
    except TimeoutError as error:
        raise urllib3.exceptions.ReadTimeoutError(None, request.url, str(error)) from None
    except urllib.error.URLError as error:
        if isinstance(error.reason, Failure) and error.reason.kind == "unavailable":
            raise urllib3.exceptions.NewConnectionError(None, str(error.reason)) from None
        # A denied or invalid request would fail again.
        raise sys.modules["requests"].ConnectionError(str(error.reason), request=request) from None
    return urllib3.HTTPResponse(
        body=response,
        headers=response.getheaders(),
        status=response.status,
        reason=response.reason,
        request_method=request.method,
        original_response=response,
        preload_content=False,
    )


def _send_with_retries(request: Any, timeout: float | None, retries: Any) -> Any:
    """Repeats a request for as long as urllib3's `Retry` says."""
    exceptions = sys.modules["urllib3"].exceptions
    while True:
        try:
            response = _send_for_urllib3(request, timeout)
        except exceptions.TimeoutError as error:
            retries = retries.increment(request.method, request.path_url, error=error)
            retries.sleep()
            continue
        if not retries.is_retry(request.method, response.status, "Retry-After" in response.headers):
            return response
        try:
            retries = retries.increment(request.method, request.path_url, response=response)
        except exceptions.MaxRetryError:
            if retries.raise_on_status:
                raise
            return response
        retries.sleep(response)


def _send_for_requests(adapter: Any, request: Any, timeout: Any = None, **_connection_options: Any) -> Any:
    """Takes the place of `requests.adapters.HTTPAdapter.send`."""
    requests = sys.modules["requests"]
    exceptions = sys.modules["urllib3"].exceptions
    if isinstance(timeout, tuple):
        timeout = None if None in timeout else sum(timeout)
    try:
        return adapter.build_response(request, _send_with_retries(request, timeout, adapter.max_retries))
    except exceptions.ReadTimeoutError as error:
        raise requests.ReadTimeout(str(error).removeprefix("None: "), request=request) from None
    except exceptions.MaxRetryError as error:
        is_status = isinstance(error.reason, exceptions.ResponseError)
        kind = requests.exceptions.RetryError if is_status else requests.ConnectionError
        raise kind(str(error.reason).removeprefix("None: "), request=request) from None


def bind_libraries() -> None:
    """Connects the libraries that the author's modules have imported."""
    if "requests.adapters" in sys.modules:
        sys.modules["requests.adapters"].HTTPAdapter.send = _send_for_requests


# This runs before the author's modules, which may build an opener or import `ssl` at their top.
vars(urllib.request).update(HTTPHandler=_Handler, HTTPSHandler=_Handler)
vars(http.client).update(HTTPSConnection=_HttpsConnection)
vars(socket).update(create_connection=_refuse_socket, getaddrinfo=_refuse_socket, gethostbyname=_refuse_socket)
socket.socket.__init__ = _refuse_socket  # type: ignore[method-assign]
sys.meta_path.insert(0, _MissingSsl())  # type: ignore[arg-type]
