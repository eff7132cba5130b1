"""A moto suite, which runs twice in one session with the options of docs/reference/emulation.md."""

import unittest

import boto3
import pytest
from moto import mock_aws
from offline import create, tables


@pytest.fixture(scope="module", autouse=True)
def module_table():
    with mock_aws():
        create("mod")
        yield
        assert "mod" in tables()


@pytest.fixture(scope="class", params=[1, 2])
def class_table():
    create("cls")
    create("cls", "eu-west-1")


class TestClass:
    def test_scopes(self, class_table):
        assert {"cls", "mod"} <= set(tables())
        assert tables("eu-west-1") == ["cls"]


class TestUnittest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        create("cls")

    def test_scopes(self):
        assert "cls" in tables()


def test_session_fixtures_that_start_late(late, request):
    create("own")
    request.getfixturevalue("dynamic")
    assert tables() == ["dynamic", "late", "mod", "own"]


def test_regions_and_account(snowglobe):
    assert tables() == ["dynamic", "late", "mod"]
    account = boto3.client("sts").get_caller_identity()["Account"]
    assert create("mod", "eu-west-1")["TableArn"] == f"arn:aws:dynamodb:eu-west-1:{account}:table/mod"
    fault = snowglobe.region("eu-west-1").faults.next(error="InternalServerError")
    assert tables("eu-west-1") == ["mod"]
    assert fault.strikes == 1
