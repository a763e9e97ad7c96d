"""The protocols and limits of those who serve models."""

import json
import os
from contextlib import ExitStack
from pathlib import Path

import pytest
from mocks import Mock
from systems import printed, serving, started, vicinal

SEARCH = "search -c docs --text dog --rerank m -k 3 --json"


class Cohere(Mock):
    """It notes the size of each call. The longest text wins."""

    def __init__(self):
        super().__init__()
        self.calls = []

    def answer(self, route, body, key):
        texts = body["documents"]
        self.calls.append(len(texts))
        return 200, {"results": [{"index": at, "relevance_score": len(it)} for at, it in enumerate(texts)]}


class TextEmbeddingsInference(Cohere):
    def answer(self, route, body, key):
        texts = body.get("texts", [])
        self.calls.append(len(texts))
        if "texts" not in body:
            return 422, "Failed to deserialize the JSON body into the target type: missing field `texts`"
        if len(texts) > 32:
            return 413, {"error": f"batch size {len(texts)} > maximum allowed batch size 32"}
        return 200, [{"index": at, "score": len(it)} for at, it in enumerate(texts)][::-1]


class Limited(Mock):
    """It asks for a pause that is longer than a request may take."""

    def answer(self, route, body, key):
        return 429, {"error": {"message": "quota", "details": [{"retryDelay": "35s"}]}}


@pytest.fixture
def serve(monkeypatch):
    """Starts another server, with the model `m`. The file has 50 texts of 3.5 kB."""
    monkeypatch.setenv("VICINAL_ADDRESS", os.environ["VICINAL_ADDRESS"])
    Path("docs.json").write_text(json.dumps([{"id": n, "body": "dog " * (850 + n)} for n in range(50)]))
    with ExitStack() as servers:
        yield lambda url, **settings: servers.enter_context(
            serving(
                MODELS__M__URL=url,
                MODELS__M__MODEL="m",
                SEARCH__PROFILE_MACHINE="false",
                STORAGE__DISK_RESERVE_BYTES="1048576",
                STORAGE__LOG_FILE_BYTES="1048576",
                **settings,
            )
        )


@pytest.mark.parametrize(("settings", "calls"), [({}, [50]), ({"MODELS__M__BATCH_TEXTS": "32"}, [18, 32])])
def test_a_search_is_one_call_of_a_reranker_unless_a_setting_forbids(serve, settings, calls):
    model = Cohere()
    serve(f"http://{model.host}/v2/rerank", **settings)
    vicinal("import -c docs docs.json --text body")
    assert [hit["id"] for hit in printed(SEARCH)] == [49, 48, 47]
    assert sorted(model.calls) == calls


def test_text_embeddings_inference_reranks_without_a_setting(serve):
    model = TextEmbeddingsInference()
    serve(f"http://{model.host}/rerank")
    vicinal("import -c docs docs.json --text body")
    for _ in range(2):
        model.calls.clear()
        assert [hit["id"] for hit in printed(SEARCH)] == [49, 48, 47]
    assert sorted(model.calls) == [18, 32]


def test_an_import_waits_for_its_model_to_create_the_collection(serve):
    serve(f"http://{Limited().host}/v1")
    with started("import -c docs docs.json --embed m --embed-from body") as load:
        load.says("waiting")
