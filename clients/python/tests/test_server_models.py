"""Columns that the server embeds, with a model on loopback."""

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import ClassVar

import pandas as pd
import pytest
from llama_index.core import MockEmbedding, VectorStoreIndex
from llama_index.core.schema import TextNode

import vicinal
from vicinal import AlreadyExists, Database, InvalidArgument, ServerModel, Vector
from vicinal.langchain import VicinalVectorStore as ChainStore
from vicinal.llama_index import VicinalVectorStore as LlamaStore
from vicinal.query import Nearest, Rerank, Text

TEXTS = ["aaa", "bbb", "aaaaaaaab"]


class Letters(BaseHTTPRequestHandler):
    """Counts the letters a, b and c. It refuses a text with "!"."""

    limited = 0
    """So many further calls with a text that ends with "?" get 429."""

    texts: ClassVar[list[str]] = []
    """All that it was sent."""

    def do_POST(self) -> None:
        asked = json.loads(self.rfile.read(int(self.headers["content-length"])))
        texts = asked.get("documents") or asked["input"]
        Letters.texts += texts
        vectors = [[text.count("a"), text.count("b"), text.count("c") + 0.01] for text in texts]
        data = [{"index": at, "embedding": vector} for at, vector in enumerate(vectors)]
        scores = [
            {"index": at, "relevance_score": it.count(asked.get("query", ""))}
            for at, it in enumerate(texts)
        ]
        answer = {"results": scores[::-1]} if self.path.endswith("/rerank") else {"data": data}
        is_refused = "!" in "".join(texts)
        body = json.dumps({"error": {"message": "too loud"}} if is_refused else answer)
        is_limited = Letters.limited > 0 and any(text.endswith("?") for text in texts)
        Letters.limited -= is_limited
        self.send_response(429 if is_limited else 400 if is_refused else 200)
        self.send_header("retry-after-ms", "1")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture(scope="module")
def server() -> Iterator[vicinal.LocalDatabase]:
    with ThreadingHTTPServer(("127.0.0.1", 0), Letters) as model:
        threading.Thread(target=model.serve_forever, args=(0.02,), daemon=True).start()
        settings = {
            "models.mini.url": f"http://127.0.0.1:{model.server_port}/v1",
            "models.mini.model": "letters",
            "models.count.url": f"http://127.0.0.1:{model.server_port}/v1/rerank",
            "models.count.model": "count",
            "search.profile_machine": False,
        }
        with vicinal.local(settings=settings) as database:
            yield database
        model.shutdown()


def test_texts_go_in_and_come_out(db: Database) -> None:
    assert [(it["name"], it["own_name"]) for it in db.models()] == [("mini", "letters")]
    db.create("notes", TEXTS, embed=ServerModel("mini"), texts="text")
    notes = db["notes"]
    notes.insert(["cc"], ids=[3])
    notes.insert({"id": [4, 5], "text": ["x", "cb"], "vector": [[-1, 0, 0], None]})
    notes.update({"id": 0, "text": "ab"})
    assert notes.search("b", columns="text")["text"].tolist()[:3] == ["bbb", "cb", "ab"]
    assert [hits.ids[0] for hits in notes.search_batch(["c", "ba"] * 70)] == [3, 0] * 70
    assert notes.search("b", text="cb").ids[0] == 5
    assert [page.ids[0] for page in notes.search_pages("b", k=1)][-1] == 4
    assert notes.explain(Nearest("b"))["models"][0]["model"] == "mini"
    with pytest.raises(InvalidArgument, match="too loud"):
        notes.insert(["a", "!"], ids=[6, 7])
    assert len(notes) == 6


async def test_a_declaration_names_the_model(db: Database) -> None:
    frame = pd.DataFrame({"title": ["x", "y"], "body": ["a", "b"], "place": [[1.5, 2.5]] * 2})
    vector = Vector(None, "l2", embed=ServerModel("mini", "body", row_prefix="c "))
    async with vicinal.connect_async(db.address) as connection:
        notes = await connection.create("notes", frame, vector=vector)
        assert (await notes.search("bc")).scores.tolist()[0] == 0
    db.create("notes", vector=vector, exist_ok=True)
    with pytest.raises(AlreadyExists, match="`mini` for `body` in `vector`, not .* `title`"):
        db.create("notes", embed=ServerModel("mini", "title"), exist_ok=True)
    columns = {"title": str | None, "body": str | None, "place": list[float] | None}
    for embed, count in ((None, 1), (False, 0)):
        db.apply("notes", vector=Vector(3, "l2", embed=embed), columns=columns)  # type: ignore[arg-type]
        assert len(db["notes"].describe()["embeddings"]) == count
    with pytest.raises(InvalidArgument, match="ServerModel"):
        db.create("other", vector=Vector(3, "l2", embed=len))  # type: ignore[arg-type]


def test_a_new_column_is_filled(db: Database) -> None:
    notes = db.create("notes", {"text": [*["a"] * 300, "b", None, "!"]}, texts="text")
    notes.add_column("meaning", Vector(None, "cosine", embed=ServerModel("mini", "text")))
    done = notes.embed(skip_refused=True)
    assert done[:3] == (301, 1, 0) and [it[:2] for it in done.refused] == [(302, None)]
    assert notes.search("bb").ids[0] == 300


async def test_loads_wait_for_the_model_beyond_their_retries(
    db: Database, capsys: pytest.CaptureFixture[str]
) -> None:
    texts = [f"{at} a" for at in range(400)]
    db.create("notes", texts[:1], embed=ServerModel("mini"), texts="text")
    with vicinal.connect(db.address, retries=1) as connection:
        Letters.limited = 20
        written = connection["notes"].upsert([*texts, "b?"], ids=range(401), progress=True)
    assert (written.inserted, Letters.limited) == (400, 0)
    assert "waiting 1 s for the model" in capsys.readouterr().err
    db["notes"].add_column("second", Vector(None, "cosine", embed=ServerModel("mini", "text")))
    async with vicinal.connect_async(db.address, retries=1) as waiting:
        Letters.limited = 20
        assert ((await waiting["notes"].embed("second")).embedded, Letters.limited) == (401, 0)
    with vicinal.connect(db.address, retries=0) as hasty, pytest.raises(vicinal.ResourceExhausted):
        Letters.limited = 4
        hasty["notes"].insert(["c?"], ids=[500])


async def test_langchain_needs_no_embedding(db: Database) -> None:
    store = ChainStore.from_texts(TEXTS, database=db, server_model="mini", retrieval_mode="hybrid")
    await store.aadd_texts(["cc"])

    def texts(kind: str, **options: object) -> list[str]:
        return [it.page_content for it in store.search("aaaa", kind, k=2, **options)]

    assert texts("similarity") == texts("similarity", retrieval_mode="dense") == TEXTS[::2]
    assert texts("mmr", lambda_mult=0.1) == ["aaa", "bbb"]
    assert texts("mmr", lambda_mult=0.1, score_threshold=0.5) == TEXTS[::2]
    assert (await store.asimilarity_search("c", 1))[0].page_content == "cc"
    with pytest.raises(InvalidArgument, match="does not embed `text` by the model `other`"):
        ChainStore(database=db, server_model="other").add_texts(["a"])


def test_llama_index_needs_no_embedding(db: Database) -> None:
    store = LlamaStore(db, server_model="mini", enable_hybrid=True)
    index = VectorStoreIndex.from_vector_store(store, embed_model=MockEmbedding(1))
    index.insert_nodes([TextNode(id_=text, text=text) for text in TEXTS])

    def texts(mode: str, **options: object) -> list[str]:
        retriever = index.as_retriever(vector_store_query_mode=mode, vector_store_kwargs=options)
        return [it.node_id for it in retriever.retrieve("aaaa")]

    assert texts("default") == texts("hybrid") == TEXTS[::2]
    assert texts("mmr", mmr_threshold=0.1) == ["aaa", "bbb"]


def test_several_columns_are_one_text_and_replace_embeds_only_new_ones(db: Database) -> None:
    rows = {"id": [1, 2, 3], "title": ["a", "a", None], "body": ["b", "c", "cc"], "doc": [1, 1, 2]}
    Letters.texts.clear()
    docs = db.create("docs", rows, embed=ServerModel("mini", ["title", "body"]), shards=2)
    assert sorted(Letters.texts[-3:]) == ["a\n\nb", "a\n\nc", "cc"]
    Letters.texts.clear()
    new = {"id": [1, 4], "title": ["a", "a"], "body": ["b", "bb"], "doc": [1, 1]}
    assert docs.replace("doc = {it}", new, parameters={"it": 1}) == (1, 1, 1)
    assert Letters.texts == ["a\n\nbb"]
    assert sorted(docs.search("b").ids) == [1, 3, 4]
    with pytest.raises(InvalidArgument, match="title"):
        docs.update({"id": 1, "body": "c"})
    with pytest.raises(AlreadyExists, match="`title`, `body`"):
        db.create("docs", embed=ServerModel("mini", "title"), exist_ok=True)


def test_the_server_reranks_by_its_endpoint(db: Database) -> None:
    rows = {"id": range(4), "text": ["x a", "x aaa", "x aa", "y aaaa"], "doc": [1, 2, 2, 3]}
    docs = db.create("docs", rows, texts="text", shards=3)
    hits = docs.search(Rerank("a", Text("x"), model="count"), total=True)
    assert (hits.ids.tolist(), hits.scores.tolist(), hits.total) == ([1, 2, 0], [3, 2, 1], 3)
    assert docs.search(Rerank("a", Text("x"), model="count", radius=1.5)).ids.tolist() == [1, 2]
    assert docs.search(Rerank("a", Text("x"), model="count"), group_by="doc").ids.tolist() == [1, 0]
    with pytest.raises(InvalidArgument, match="mini"):
        docs.search(text="x", rerank="mini")
