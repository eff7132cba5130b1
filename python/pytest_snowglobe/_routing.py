"""Sends botocore's DynamoDB requests to the test's database, whatever the environment says."""

from __future__ import annotations

import importlib.util
import os
import re
import sys
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

import pytest

from ._control import Snowglobe, SnowglobeError

# The domains of all partitions, with their dual-stack forms.
_AWS_HOST = re.compile(
    r"\.(amazon(aws|webservices)(\.com)?\.\w+|aws|aws\.scloud|(ic|sgov)\.gov|adc-e\.uk)\.?$"
)
_SIGNED_REGION = re.compile(r"/\d{8}/([^/]+)/dynamodb/")
_PYTEST_PROGRAM = re.compile(r"(^|[\\/])py\.?test(\.exe|[\\/]__main__\.py)?$")


@dataclass
class Request:
    """A request that can be sent again."""

    db: Snowglobe
    body: bytes
    headers: dict[str, str]

    def replay(self) -> None:
        """Ignores a rejection: the request may have failed before, or its table may be gone."""
        self.db._post(urlsplit(self.db.endpoint).path, self.body, self.headers)


class Router:
    """Redirects requests that are addressed to AWS, and selects the database of their region."""

    def __init__(
        self, config: pytest.Config, db: Snowglobe, on_request: Callable[[Request], None]
    ) -> None:
        self.allows_aws: bool = config.getini("snowglobe_allow_aws")
        self.is_shaking = False
        self._db = db
        self._on_request = on_request
        self._has_ended = False
        if importlib.util.find_spec("botocore") is not None:
            self._install(config)

    def _install(self, config: pytest.Config) -> None:
        # Unlike an event handler, this covers sessions that exist already or have no built-in
        # handlers. It runs after endpoint discovery and before moto, and aiobotocore inherits it.
        endpoint = importlib.import_module("botocore.endpoint").Endpoint
        proxies = importlib.import_module("botocore.httpsession").ProxyConfiguration
        prepare, proxy_for = endpoint.prepare_request, proxies.proxy_url_for

        def prepare_request(instance: object, request: Any) -> Any:
            self._route(request)
            return prepare(instance, request)

        def proxy_url_for(instance: object, url: str) -> Any:
            return None if url.startswith(self._db.endpoint) else proxy_for(instance, url)

        patch = pytest.MonkeyPatch()
        patch.setattr(endpoint, "prepare_request", prepare_request)
        patch.setattr(proxies, "proxy_url_for", proxy_url_for)
        # Threads and exit handlers outlive the session. A caller of `pytest.main()` gets AWS back.
        is_program = _PYTEST_PROGRAM.search(sys.argv[0]) or "PYTEST_XDIST_WORKER" in os.environ
        config.add_cleanup(
            self._end if is_program and prepare.__module__ != __name__ else patch.undo
        )

    def _end(self) -> None:
        self._has_ended = True

    def _route(self, request: Any) -> None:
        if not str(request.headers.get("X-Amz-Target")).startswith("DynamoDB"):
            return
        url = urlsplit(request.url)
        # Endpoint discovery returns the server's address without a path, and botocore assumes TLS.
        is_local = request.url.rstrip("/") in (self._db.endpoint, f"https://{self._db._host}")
        if not is_local and (self.allows_aws or not _AWS_HOST.search(url.hostname or "")):
            return
        if self._has_ended:
            raise SnowglobeError("A DynamoDB request was made after the pytest session ended")
        region = _SIGNED_REGION.search(str(request.headers.get("Authorization")))
        db = self._db.region(region[1]) if region else self._db
        if self.is_shaking and db is not self._db:
            raise SnowglobeError("With separate regions, shake supports only the default region")
        request.url = db.endpoint
        self._on_request(Request(db, request.data, dict(request.headers)))
