"""A pytest plugin that gives each test its own DynamoDB-compatible database.

Each pytest process starts a server and points boto3 at one named fork of it. The name stays
while the database behind it is replaced, so clients that were created at import keep working.
"""

from __future__ import annotations

import importlib.util
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import warnings
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from pathlib import Path
from types import FrameType
from typing import Any
from urllib.parse import quote

import pytest

from ._control import Fault, Faults, Snowglobe, SnowglobeError, _options
from ._isolation import SEED, Isolation
from ._routing import Router

__all__ = ["Fault", "Faults", "ShakeError", "ShakeWarning", "Snowglobe", "SnowglobeError"]

_REGION = "us-east-1"
_SERVER_KEYS = re.compile(r"SNOWGLOBE_(SECRET_)?ACCESS_KEY")
_CREDENTIALS = re.compile(r"AWS_(ACCESS_KEY_ID|PROFILE|WEB_IDENTITY|CONTAINER_CREDENTIALS)")
_ALLOW_AWS = "do not redirect DynamoDB requests that are addressed to AWS"
_NODE_REQUIRED = "pytest-snowglobe needs Node.js 26 or later on PATH"


class ShakeError(AssertionError):
    """A test failed under `shake`. `seed` and `plan` reproduce the failure."""

    def __init__(self, message: str, seed: int = 1, plan: Sequence[Mapping[str, Any]] = ()) -> None:
        super().__init__(message)
        self.seed = seed
        self.plan = plan


class ShakeWarning(UserWarning):
    """A test passed under `shake`, but some faults were not tried."""


def _start_server(config: pytest.Config) -> str:
    """Starts a server that ends with this process, and returns its URL."""
    node = shutil.which("node")
    if node is None:
        raise pytest.UsageError(f"{_NODE_REQUIRED}. To disable it, pass -p no:snowglobe.")
    launcher = Path(__file__).with_name("server") / "launch.mjs"
    options = ["--port=0", "--memory", "--control", "--max-forks=10000"]
    if account := config.getini("snowglobe_account"):
        if not re.fullmatch(r"[0-9]{12}", str(account)):
            raise pytest.UsageError(f"snowglobe_account must have 12 digits, but is {account!r}")
        options.append(f"--account={account}")
    with tempfile.TemporaryFile() as log:
        # The server exits when its standard input closes, which SIGKILL causes too. In its own
        # session it is spared by Ctrl-C, so that fixtures can still be torn down.
        server = subprocess.Popen(
            [node, launcher, "serve", *options, f"--region={_REGION}", "--console=none"],
            # Tests sign with any key, also in an environment that has a real server's.
            env={name: text for name, text in os.environ.items() if not _SERVER_KEYS.match(name)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            start_new_session=True,
        )

        def stop() -> None:
            # A forked child of a test may hold the pipe open.
            server.kill()
            server.communicate()

        config.add_cleanup(stop)
        for line in server.stdout or ():
            if line.startswith(b"listening on "):
                return line.split()[-1].decode()
        log.seek(0)
        output = log.read().decode(errors="replace")
    raise pytest.UsageError(f"The Snowglobe server did not start. {_NODE_REQUIRED}.\n{output}")


def _set_environment(config: pytest.Config, endpoint: str) -> None:
    """Existing credentials stay, because tests may need them for other services."""
    region = os.environ.get("AWS_DEFAULT_REGION") or os.environ.get("AWS_REGION") or _REGION
    variables = {
        "AWS_ENDPOINT_URL_DYNAMODB": endpoint,
        "AWS_ENDPOINT_URL_DYNAMODB_STREAMS": endpoint,
        # Otherwise the tests could reach AWS.
        "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "false",
        "AWS_DEFAULT_REGION": region,
        "AWS_REGION": os.environ.get("AWS_REGION") or region,
    }
    if not any(value and _CREDENTIALS.match(name) for name, value in os.environ.items()):
        variables |= {"AWS_ACCESS_KEY_ID": "local", "AWS_SECRET_ACCESS_KEY": "local"}
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    for name, value in variables.items():
        patch.setenv(name, value)


class _Places:
    """Adds the caller's source lines to botocore's requests while a test is shaken."""

    _FRAMES_MAX = 16
    _SDK = frozenset({"aioboto3", "aiobotocore", "boto3", "botocore", __name__})

    def __init__(self, config: pytest.Config, endpoint: str) -> None:
        self.is_enabled = False
        self._endpoint = endpoint
        self._root = config.rootpath
        self._stdlib = sysconfig.get_path("stdlib") + os.sep
        if importlib.util.find_spec("botocore") is None:
            return
        # Each new session registers these, so no client needs to be known here.
        handlers = importlib.import_module("botocore.handlers").BUILTIN_HANDLERS
        handler = ("before-send", self._before_send)
        handlers.append(handler)
        config.add_cleanup(lambda: handlers.remove(handler))

    def _before_send(self, request: Any, **_: object) -> None:
        if not self.is_enabled or not request.url.startswith(self._endpoint):
            return
        request.headers["x-snowglobe-place"] = ", ".join(self._places())
        # botocore omits `max` from a first attempt, so the server could expect a retry in vain.
        config = (getattr(request, "context", None) or {}).get("client_config")
        if (getattr(config, "retries", None) or {}).get("total_max_attempts") == 1:
            request.headers["amz-sdk-request"] = "attempt=1; max=1"

    def _places(self) -> list[str]:
        """The project's frames, innermost first; those of libraries if it has none."""
        own: list[str] = []
        libraries: list[str] = []
        frame: FrameType | None = sys._getframe()
        while frame is not None and len(own) < self._FRAMES_MAX:
            file, line = frame.f_code.co_filename, frame.f_lineno
            package = str(frame.f_globals.get("__name__")).partition(".")[0]
            frame = frame.f_back
            if package in self._SDK:
                continue
            if installed := re.search(r"(?:site|dist)-packages[\\/](.*)", file):
                libraries.append(f"{quote(installed[1])}:{line}")
            elif package != "__main__" and not file.startswith((self._stdlib, "<")):
                path = Path(file)
                shown = path.relative_to(self._root) if path.is_relative_to(self._root) else path
                own.append(f"{quote(shown.as_posix())}:{line}")
        return own or libraries[: self._FRAMES_MAX]


class _Plugin:
    """The state of one pytest session."""

    def __init__(self, config: pytest.Config) -> None:
        # Under `snowglobe shake`, the whole process is one run, on the command's database.
        outer = os.environ.get("SNOWGLOBE_SHAKE_ENDPOINT")
        worker = quote(os.environ.get("PYTEST_XDIST_WORKER", "main"))
        self.db = Snowglobe(outer or f"{_start_server(config)}/db/{worker}")
        self.is_nested = bool(outer)
        self.isolation = Isolation(self.db)
        self.router = Router(config, self.db, self.isolation.record)
        self.places = _Places(config, self.db.endpoint)
        self.places.is_enabled = self.router.is_shaking = self.is_nested
        self._has_environment = False

    def set_environment(self, config: pytest.Config) -> None:
        if self._has_environment:
            return
        self._has_environment = True
        _set_environment(config, self.db.endpoint)
        if config.getini("snowglobe_separate_regions"):
            self.db._regions[os.environ["AWS_DEFAULT_REGION"]] = self.db

    def shake(self, body: Callable[[], None], mark: pytest.Mark) -> None:
        """Runs a test's body until the server has a verdict."""
        __tracebackhide__ = True
        if mark.args:
            raise TypeError("shake takes only keyword arguments, such as faults=['staleRead']")
        failure: BaseException | None = None
        step = self.db.call("shake", {"faults": "extended", **_options(mark.kwargs)})
        self.places.is_enabled = self.router.is_shaking = True
        try:
            while "run" in step:
                error = _attempt(body)
                failure = failure if error is None else error
                text = None if error is None else f"{type(error).__name__}: {error}"
                step = self.db.call("ran", text)
        finally:
            self.places.is_enabled = self.router.is_shaking = False
            if "run" in step:
                self.db.call("cancel")
        if not step["passed"]:
            seed, plan = step["seed"], step["plan"]
            marker = f"To reproduce: @pytest.mark.shake(seed={seed}, plan={plan!r})"
            message = re.sub(r"(?m)^To reproduce: .*$", lambda _: marker, step["message"])
            raise ShakeError(_in_python(message), seed, plan) from failure
        notes = step.get("warnings", [])
        if step["untried"]:
            notes.append(f"Faults that were not tried: {step['untried']}. Raise or omit seeds.")
        for note in notes:
            warnings.warn(ShakeWarning(_in_python(note)), stacklevel=1)


def _in_python(advice: str) -> str:
    """Rewrites the server's advice, which names control methods, in terms of the plugin."""
    return (
        advice.replace("call cluster/advance with [1000]", "snowglobe.advance(1000)")
        .replace("Call faults/next inside", "Call snowglobe.faults.next() inside")
        .replace("must use the fork's endpoint", "must use snowglobe.endpoint")
        .replace("read with ConsistentRead: true", "read with ConsistentRead=True")
    )


def _attempt(body: Callable[[], None]) -> BaseException | None:
    """Returns the failure of a test's body. A skip, xfail or interruption ends the whole shake."""
    __tracebackhide__ = True
    try:
        body()
    except (pytest.xfail.Exception, pytest.exit.Exception):
        raise
    except (Exception, pytest.fail.Exception) as error:
        return error
    return None


_PLUGIN = pytest.StashKey[_Plugin]()


def _plugin(config: pytest.Config) -> _Plugin:
    if _PLUGIN not in config.stash:
        config.stash[_PLUGIN] = _Plugin(config)
    return config.stash[_PLUGIN]


def _runs_tests(config: pytest.Config) -> bool:
    return not (config.known_args_namespace.help or config.known_args_namespace.version)


class _EarlyStart:
    @pytest.hookimpl(tryfirst=True)
    def pytest_load_initial_conftests(self, early_config: pytest.Config) -> None:
        """Redirects requests before a plugin such as pytest-django imports the application."""
        if _runs_tests(early_config):
            _plugin(early_config)


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    pluginmanager.register(_EarlyStart())
    parser.addini("snowglobe_account", "the account ID in DynamoDB's ARNs")
    for name, description in {
        "snowglobe_undo_fixtures": "undo a fixture's DynamoDB writes when its scope ends",
        "snowglobe_separate_regions": "give each region its own DynamoDB tables",
        "snowglobe_allow_aws": _ALLOW_AWS,
    }.items():
        parser.addini(name, description, type="bool", default=False)


def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Sets the variables after pytest-env, and before `conftest.py` can create clients."""
    if _runs_tests(early_config):
        _plugin(early_config).set_environment(early_config)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "shake(faults='extended', seeds=None, seed=1, plan=None, timeout_ms=60000): "
        "rerun the test's body with faults that can occur on AWS",
    )
    config.addinivalue_line("markers", f"snowglobe_allow_aws: {_ALLOW_AWS}")


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart(session: pytest.Session) -> None:
    """Starts the server if `pytest_plugins` has loaded the plugin too late for the first hook."""
    _plugin(session.config).set_environment(session.config)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    plugin = _plugin(item.config)
    # pytest has no public way to tell which definition of a fixture a test uses.
    info = getattr(item, "_fixtureinfo", None)
    if info is not None and not plugin.is_nested:
        plugin.isolation.select(info.name2fixturedefs.get(SEED, ()))


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[object], request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    plugin = _plugin(request.config)
    if fixturedef.scope == "function" or plugin.is_nested:
        return (yield)
    plugin.isolation.is_kept = False
    if fixturedef.argname == SEED:
        return (yield from plugin.isolation.set_up_seed(fixturedef, request))
    if request.config.getini("snowglobe_undo_fixtures"):
        return (yield from plugin.isolation.set_up_fixture(request))
    return (yield)


def pytest_fixture_post_finalizer(
    fixturedef: pytest.FixtureDef[object], request: pytest.FixtureRequest
) -> None:
    if fixturedef.scope != "function":
        _plugin(request.config).isolation.is_kept = False


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    __tracebackhide__ = True
    plugin = _plugin(item.config)
    mark = item.get_closest_marker("shake")
    if mark is None or plugin.is_nested:
        return (yield)
    if hasattr(getattr(item, "cls", None), "failureException"):
        pytest.fail("shake cannot rerun a unittest.TestCase; use a plain test", pytrace=False)
    body = item.runtest

    def runtest() -> None:
        __tracebackhide__ = True
        plugin.shake(body, mark)

    # Replacing `runtest` keeps plugins working that call the test themselves, such as for asyncio.
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(item, "runtest", runtest)
        return (yield)


@pytest.fixture(scope="session")
def snowglobe(pytestconfig: pytest.Config) -> Snowglobe:
    """The database of the running test: its endpoint, its clock and its faults."""
    return _plugin(pytestconfig).db


@pytest.fixture(scope="session")
def snowglobe_seed() -> None:
    """Override this fixture to create the tables and items with which every test starts."""


@pytest.fixture(autouse=True)
def _snowglobe_copy(request: pytest.FixtureRequest) -> Iterator[None]:
    """Undoes the writes of a test and its function-scoped fixtures, and applies its marker."""
    plugin = _plugin(request.config)
    with pytest.MonkeyPatch.context() as patch:
        # Wider fixtures stay redirected, because tests without the marker share them.
        if request.node.get_closest_marker("snowglobe_allow_aws"):
            patch.setattr(plugin.router, "allows_aws", True)
        if plugin.is_nested:
            yield
        else:
            yield from plugin.isolation.run_test()


@pytest.fixture(autouse=True)
def _snowglobe_seeded(_snowglobe_copy: None, snowglobe_seed: object) -> None:
    """Requests the seed for every test. A function-scoped one runs inside the test's copy."""
