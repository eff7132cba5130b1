"""Keeps the data of tests, seeds and fixtures apart."""

from __future__ import annotations

import itertools
from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass

import pytest

from ._control import Snowglobe
from ._routing import Request

SEED = "snowglobe_seed"


class _Snapshot:
    """The data of all regions, parked in other forks."""

    _numbers = itertools.count(1)

    def __init__(self, db: Snowglobe) -> None:
        self._db = db
        self._forks: dict[Snowglobe, Snowglobe] = {}

    def save(self) -> None:
        for region in self._db._all_regions():
            self._fork(region).call("reset", region._name)

    def restore(self) -> None:
        for region in self._db._all_regions():
            region.call("reset", self._fork(region)._name)

    def close(self) -> None:
        for fork in self._forks.values():
            fork.call("close")

    def _fork(self, region: Snowglobe) -> Snowglobe:
        if region not in self._forks:
            self._forks[region] = Snowglobe(f"{region.endpoint}.saved{next(self._numbers)}")
            # The source of a copy must exist, and any call creates a fork.
            for fork in (region, self._forks[region]):
                fork.call("cluster/describe")
        return self._forks[region]


@dataclass
class _Fixture:
    """One execution of a fixture whose scope is wider than a function."""

    before: _Snapshot
    has_requests: bool = False
    has_ended: bool = False


class _History:
    """What fixtures have done to the data of one seed.

    Fixtures do not end in reverse order: one of the session can start in the middle of a module.
    So an undo restores a snapshot, and replays the later requests of the fixtures that remain.
    """

    def __init__(self, db: Snowglobe) -> None:
        # The data while another seed is active.
        self.parked = _Snapshot(db)
        # A step without a request is the start of its fixture.
        self.steps: list[tuple[_Fixture, Request | None]] = []

    def undo_ended(self) -> None:
        ended = [(at, fixture) for at, (fixture, _) in enumerate(self.steps) if fixture.has_ended]
        for count, (at, fixture) in enumerate(ended):
            # A needless replay would lose what later fixtures wrote without botocore.
            if fixture.has_requests or len(ended) - count == len(self.steps) - at:
                fixture.before.restore()
                self.replay(at)
                break
        for fixture, request in self.steps:
            if fixture.has_ended and request is None:
                fixture.before.close()
        self.steps = [step for step in self.steps if not step[0].has_ended]

    def replay(self, start: int) -> None:
        for fixture, request in self.steps[start:]:
            if fixture.has_ended:
                continue
            if request is None:
                fixture.before.save()
            else:
                request.replay()

    def close(self) -> None:
        for snapshot in {self.parked, *(fixture.before for fixture, _ in self.steps)}:
            snapshot.close()


class Isolation:
    """Decides which data is behind the endpoint.

    A module or a directory may override or extend `snowglobe_seed`. pytest runs each definition
    once, so the data of those that are not in use is parked.
    """

    def __init__(self, db: Snowglobe) -> None:
        self._db = db
        # False once the data between tests may differ from the server's kept state.
        self.is_kept = False
        self._active: object = None
        # For each seed that is set up; `None` stands for the state before any seed.
        self._seeds: dict[object, _History] = {None: _History(db)}
        self._recording: _Fixture | None = None

    def select(self, definitions: Sequence[pytest.FixtureDef[object]]) -> None:
        """Activates the data of a test's seed, or that on which the seed is about to build."""
        for definition in reversed(definitions):
            if definition in self._seeds:
                return self._activate(definition)
            if SEED not in definition.argnames:
                break
        return self._activate(None)

    def set_up_seed(
        self, definition: pytest.FixtureDef[object], request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        """Wraps the execution of a seed."""
        parent = self._active
        self._history.undo_ended()
        self._history.parked.save()
        self._seeds[definition] = _History(self._db)
        self._active = definition

        def discard() -> None:
            self._activate(parent if parent in self._seeds else None)
            self._seeds.pop(definition).close()

        # Finalizers run in reverse order, so the seed's own teardown runs between these two.
        request.addfinalizer(discard)
        result = yield
        request.addfinalizer(lambda: self._activate(definition))
        self._call("keep")
        return result

    def set_up_fixture(self, request: pytest.FixtureRequest) -> Generator[None, object, object]:
        """Wraps the execution of a fixture whose writes end with its scope."""
        # Undoing is deferred until the data is needed, so that every teardown still sees it.
        self._history.undo_ended()
        fixture = _Fixture(_Snapshot(self._db))
        fixture.before.save()
        self._history.steps.append((fixture, None))
        request.addfinalizer(lambda: setattr(fixture, "has_ended", True))
        outer, self._recording = self._recording, fixture
        try:
            return (yield)
        finally:
            self._recording = outer

    def record(self, request: Request) -> None:
        if fixture := self._recording:
            fixture.has_requests = True
            self._history.steps.append((fixture, request))

    def run_test(self) -> Iterator[None]:
        """Wraps a test and its function-scoped fixtures."""
        if not self.is_kept:
            self._history.undo_ended()
            self._call("keep")
            # Restarts the clock at the real time, after fixtures that may have been slow.
            self._call("reset")
            self.is_kept = True
        start = len(self._history.steps)
        yield
        self._call("reset")
        # The test may have started wider fixtures with `getfixturevalue()`.
        self._history.replay(start)

    @property
    def _history(self) -> _History:
        return self._seeds[self._active]

    def _call(self, method: str) -> None:
        for region in self._db._all_regions():
            region.call(method)

    def _activate(self, seed: object) -> None:
        if seed is not self._active:
            self._history.parked.save()
            self._active = seed
            self._history.parked.restore()
            self.is_kept = False
