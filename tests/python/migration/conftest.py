import pytest
from offline import create


@pytest.fixture(scope="session")
def late():
    create("late")


@pytest.fixture(scope="session")
def dynamic():
    create("dynamic")
