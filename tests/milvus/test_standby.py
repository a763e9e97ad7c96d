"""Milvus' clients work on a standby after a fail-over."""

import subprocess

import pytest
from pymilvus import MilvusClient, MilvusException
from servers import ENVIRONMENT, PROGRAM, Server, serving


def succeeds(server: Server, *words: str) -> bool:
    line = [str(PROGRAM), *words, "--address", server.grpc]
    return subprocess.run(line, env=ENVIRONMENT, check=False).returncode == 0


def test_schemas_and_partitions_are_followed() -> None:
    with serving() as primary, serving() as standby:
        sync = ["sync", "--from", f"vicinal://{primary.grpc}", "--standby"]
        row = {"vector": [1.0, 2.0], "dynamic": 1}
        old = MilvusClient(primary.uri)
        old.create_database("shop", properties={"owner": "ann"})
        old.create_collection("c", dimension=2, primary_field_name="pk", auto_id=True)
        old.insert("c", [row])
        assert succeeds(standby, *sync, "--once")
        old.create_partition("c", "p")
        assert not succeeds(standby, *sync, "--check")
        old.insert("c", [row, row], partition_name="p")
        assert succeeds(standby, *sync, "--once") and succeeds(standby, *sync, "--check")

        new = MilvusClient(standby.uri)
        with pytest.raises(MilvusException, match="standby"):
            new.create_partition("c", "q")
        assert succeeds(standby, "standby", "promote")
        new.create_partition("c", "q")
        new.insert("c", [row])
        for partition, count in {"_default": 2, "p": 2, "q": 0}.items():
            assert len(new.query("c", "pk > 0 and dynamic == 1", partition_names=[partition])) == count
        assert new.describe_database("shop")["owner"] == "ann"
        old.close()
        new.close()
