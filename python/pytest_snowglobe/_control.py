"""The client of the server's control methods."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Mapping
from contextlib import closing
from datetime import timedelta
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from socket import IPPROTO_TCP, TCP_NODELAY, SocketType, socket
from typing import Any, Literal
from urllib.parse import quote, urlsplit


class SnowglobeError(Exception):
    """The server rejected a control method, or could not be reached."""


class _Connection(HTTPConnection):
    """Works while pytest-socket blocks the test's sockets, because every test needs a reset."""

    def connect(self) -> None:
        self.sock = socket()
        SocketType.connect(self.sock, (self.host, self.port))
        self.sock.setsockopt(IPPROTO_TCP, TCP_NODELAY, 1)


class Snowglobe:
    """The database of the running test."""

    def __init__(self, endpoint: str) -> None:
        self.endpoint = endpoint
        """The URL for `endpoint_url`. It is the same for all tests of a process."""
        self.faults = Faults(self)
        url = urlsplit(endpoint)
        self._name = url.path.rpartition("/")[2]
        self._host = url.netloc
        # The databases by region name; empty if all regions share this one.
        self._regions: dict[str, Snowglobe] = {}

    def region(self, name: str) -> Snowglobe:
        """A region's database, clock and faults. It differs under `snowglobe_separate_regions`."""
        if not self._regions:
            return self
        return self._regions.setdefault(name, Snowglobe(f"{self.endpoint}.{quote(name)}"))

    def advance(self, ms: float | timedelta) -> None:
        """Advances the virtual clock, and runs what is due in that time, such as TTL deletions."""
        self.call("cluster/advance", ms.total_seconds() * 1000 if isinstance(ms, timedelta) else ms)

    def call(self, method: str, *args: object) -> Any:
        """Calls any control method, such as `call("cluster/loseZone", "a")`."""
        __tracebackhide__ = True
        body = json.dumps(args, allow_nan=False).encode()
        status, response = self._post(f"/_snowglobe/db/{self._name}/{quote(method)}", body, {})
        result = json.loads(response)
        if status != HTTPStatus.OK:
            raise SnowglobeError(result["message"])
        return result

    def _post(self, path: str, body: bytes, headers: Mapping[str, str]) -> tuple[int, bytes]:
        __tracebackhide__ = True
        try:
            # A connection per call is safe in threads and forked processes, and uses no proxy.
            with closing(_Connection(self._host)) as connection:
                connection.request("POST", path, body, headers)
                response = connection.getresponse()
                return response.status, response.read()
        except (OSError, HTTPException) as error:
            raise SnowglobeError(f"The Snowglobe server does not respond: {error}") from None

    def _all_regions(self) -> list[Snowglobe]:
        return list(self._regions.values()) or [self]


class Faults:
    """Makes selected requests fail. Faults end with their test."""

    def __init__(self, db: Snowglobe) -> None:
        self._db = db

    def next(self, options: Mapping[str, object] | None = None, /, **more: object) -> Fault:
        """Fails the next matching request: `next(operation="PutItem", error="ServiceUnavailable")`.

        The options are `operation`, `table`, `after`, `times`, `error`, `carried_out`, `throttled`
        and `delay_ms`. `times` may be `math.inf`.
        """
        __tracebackhide__ = True
        fault = _options({**(options or {}), **more})
        if fault.get("times") == math.inf:
            fault["times"] = "Infinity"
        return Fault(self._db, self._db.call("faults/next", fault)["id"])

    def lose_key(
        self,
        key: str,
        state: Literal["disabled", "pendingDeletion", "deleted", "denied"] = "disabled",
    ) -> Fault:
        """Makes a KMS key inaccessible."""
        return Fault(self._db, self._db.call("faults/loseKey", key, state)["id"])

    def clear(self) -> None:
        """Removes all faults."""
        self._db.call("faults/clear")


class Fault:
    """The handle of an injected fault."""

    def __init__(self, db: Snowglobe, fault_id: int) -> None:
        self._db = db
        self._id = fault_id

    @property
    def strikes(self) -> int:
        """The number of requests that it has affected."""
        return int(self._db.call("faults/strikes", self._id))

    def clear(self) -> None:
        """Removes the fault."""
        self._db.call("faults/clear", self._id)


def _options(given: Mapping[str, object]) -> dict[str, object]:
    """The server's names are in camel case. `None` selects the default."""
    return {
        re.sub(r"_(\w)", lambda match: match[1].upper(), name): value
        for name, value in given.items()
        if value is not None
    }
