"""Clients that are configured for AWS reach the test's database."""

import asyncio
import atexit
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from unittest import mock

import aiobotocore.session
import boto3
import botocore.session
import pytest
from botocore import UNSIGNED
from botocore.config import Config
from moto import mock_aws
from offline import AWS, Stopped, create, early_client
from pynamodb.connection import Connection

at_collection = early_client.list_tables()["TableNames"]
atexit.register(early_client.list_tables)


@pytest.fixture(scope="session")
def snowglobe_seed():
    create("Seeded")
    check(early_client)


@pytest.fixture(params=[nullcontext, mock_aws])
def cleared(request, tmp_path):
    file = tmp_path / "credentials"
    file.write_text("[default]\naws_access_key_id=dummy\naws_secret_access_key=dummy\n")
    variables = {
        "HOME": str(tmp_path),
        "AWS_SHARED_CREDENTIALS_FILE": str(file),
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_DEFAULT_REGION": "us-east-1",
    }
    with mock.patch.dict(os.environ, variables, clear=True), request.param():
        yield


def check(client):
    assert client.list_tables()["TableNames"] == ["Seeded"]


def test_early_client():
    assert at_collection == []
    with ThreadPoolExecutor() as pool:
        pool.submit(check, early_client).result()


def test_configurations(cleared):
    session = boto3.Session()
    for config in (
        Config(),
        Config(use_fips_endpoint=True),
        Config(use_dualstack_endpoint=True),
        Config(signature_version=UNSIGNED),
        Config(endpoint_discovery_enabled=True),
        Config(proxies={"http": "http://proxy.invalid"}),
    ):
        check(session.client("dynamodb", config=config))
        assert session.client("dynamodbstreams", config=config).list_streams()["Streams"] == []
    check(boto3.Session("dummy", "dummy", aws_account_id="111122223333").client("dynamodb"))
    check(botocore.session.Session(include_builtin_handlers=False).create_client("dynamodb"))


def test_hosts():
    session = botocore.session.Session()
    hosts = ["vpce-1.dynamodb.us-east-1.vpce.amazonaws.com", "DynamoDB.us-east-1.AmazonAWS.com.:443"]
    for partition in session.get_data("partitions")["partitions"]:
        hosts += [f"dynamodb.r.{partition['outputs'][s]}" for s in ("dnsSuffix", "dualStackDnsSuffix")]
    for host in hosts:
        check(session.create_client("dynamodb", endpoint_url=f"https://{host}"))


def test_libraries(cleared):
    async def names():
        async with aiobotocore.session.get_session().create_client("dynamodb") as client:
            return (await client.list_tables())["TableNames"]

    assert asyncio.run(names()) == ["Seeded"]
    check(Connection(region="eu-west-1"))


@pytest.mark.snowglobe_allow_aws
def test_opt_out():
    with pytest.raises(Stopped, match=AWS):
        early_client.list_tables()


def test_other_destinations_stay():
    check(early_client)
    with pytest.raises(Stopped, match="emulator.invalid"):
        boto3.client("dynamodb", endpoint_url="http://emulator.invalid").list_tables()
    with pytest.raises(Stopped, match="sqs"):
        boto3.client("sqs").list_queues()


@pytest.mark.disable_socket
def test_without_sockets(snowglobe):
    assert snowglobe.faults.next(error="InternalServerError").strikes == 0


@pytest.mark.allow_hosts(["127.0.0.1"])
def test_with_loopback():
    check(boto3.client("dynamodb"))
