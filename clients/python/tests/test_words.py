"""Text indexes, searches by words, and trees of stages."""

import html
import json
import pickle
from typing import Any

import numpy as np
import pandas as pd
import pytest

import vicinal
from vicinal import Collection, Database, Highlight, InvalidArgument, TextIndex, Vector
from vicinal._channel import Channel
from vicinal._data import declaration, languages
from vicinal.query import Fuse, Nearest, Text

ROWS: dict[str, Any] = {
    "title": ["Dogs", "Cats", "Parks", "数据", None],
    "body": [
        "They play all day.",
        "They avoid dogs, and sleep for most of the day.",
        "🐕 Ünï <b>$5</b>: a dog is playing in New York.",
        "这是向量数据库。",
        "York is not new.",
    ],
    "tags": [[], ["é", "café dog"], [], [], None],
    "kind": ["pet", "pet", "place", "other", "place"],
    "vector": [[float(x), 0.0] for x in range(5)],
}
INDEX = TextIndex({"title": 2, "body": 1, "tags": 1}, language="english")


@pytest.fixture
def docs(db: Database) -> Collection:
    return db.create("docs", ROWS, texts=INDEX)


def indexes(collection: Collection) -> list[str]:
    return [it["name"] for it in (collection.describe()["texts"] or {}).get("indexes", [])]


def test_scores_are_those_of_bm25(db: Database) -> None:
    notes = db.create("notes", {"body": ["a a b", "a", "c c"]}, texts=TextIndex("body", k1=2, b=1))
    hits = notes.search(text="A?")
    assert list(hits.ids) == [1, 0] and hits.higher_is_nearer and hits.columns == ["id", "score"]
    assert hits.scores == pytest.approx(np.log(1.6) * np.array([3 / 2, 6 / 5]))


def test_a_frame_of_texts_needs_no_vectors(db: Database) -> None:
    frame = pd.DataFrame({"The Text": ["a", "b"], "q1": [1, 2], "q2": [3, 4], "at": [[1, 2]] * 2})
    with pytest.warns(UserWarning, match="The_Text"):
        notes = db.create("notes", frame, texts="The Text")
    assert notes.describe()["spec"]["vectors"] == []
    assert notes.insert({"id": range(2, 20_000)}).inserted == 19_998
    assert list(notes.search(text="b", columns="**")["q2"]) == [4]
    with pytest.raises(InvalidArgument, match="no dense vectors"):
        notes.search([1, 2])


@pytest.mark.filterwarnings("ignore:5 rows were left out")
def test_a_cell_runs_twice(db: Database, docs: Collection) -> None:
    for _ in range(2):
        db.create("docs", ROWS, texts=INDEX, exist_ok=True)
        docs.add_text_index("exact", "body", exist_ok=True)
    assert list(docs.search(text="dogs", text_index="exact").ids) == [1]
    assert list(docs.search(text="dogs", text_index="body").ids) == [1]
    with pytest.raises(vicinal.AlreadyExists, match="language english"):
        db.create("docs", texts=TextIndex(INDEX.columns), exist_ok=True)
    with pytest.raises(vicinal.AlreadyExists, match="with columns"):
        docs.add_text_index("exact", "title", exist_ok=True)
    with pytest.raises(vicinal.AlreadyExists, match="exist_ok"):
        docs.add_text_index("exact", "body")
    for _ in range(2):
        docs.drop_text_index("exact", missing_ok=True)
    with pytest.raises(vicinal.NotFound):
        docs.drop_text_index("exact")
    assert indexes(docs) == ["text"]


def test_codes_of_languages_mean_what_the_server_means(
    db: Database, docs: Collection, monkeypatch: pytest.MonkeyPatch
) -> None:
    docs.add_text_index("text", TextIndex(INDEX.columns, language="EN"), exist_ok=True)
    monkeypatch.setattr(declaration, "language_name", str)
    for name, codes in languages.CODES.items():
        texts = {f"of_{code}": TextIndex("body", language=code) for code in codes.split()}
        db.apply("codes", columns={"body": str}, texts=texts)
        described = db["codes"].describe()["spec"]["texts"]["indexes"]
        assert {index["language"] for index in described} == {name}


def test_apply_keeps_the_indexes_that_it_does_not_mention(db: Database) -> None:
    columns, texts = {"a": str, "b": str}, {"first": "a", "second": "b"}
    assert db.apply("notes", columns=columns, texts=texts, dry_run=True)["created"]
    assert db.apply("notes", columns=columns, texts=texts)["created"]
    assert db.apply("notes", columns=columns, texts=texts)["changes"] == []
    assert db.apply("notes", columns=columns)["changes"] == []
    notes = db["notes"]
    notes.insert({"id": [1, 2], "a": ["x", "y"], "b": ["y", "x"]})
    assert list(notes.search(text="x").ids) == [1]
    db.apply("notes", columns=columns, default_text="second")
    assert notes.search(text="x", highlight=True).highlights == [[("b", 0, "x", [(0, 1)])]]
    vector = Vector(2, "l2", nullable=True)
    notes.add_column("vector", vector)
    db.apply("notes", columns=columns, vector=vector, texts={})
    assert indexes(notes) == []
    with pytest.raises(InvalidArgument, match="add_text_index"):
        notes.search(text="x")


@pytest.mark.parametrize("has_new_node", [False, True])
def test_an_old_server_loses_nothing_silently(
    db: Database, monkeypatch: pytest.MonkeyPatch, has_new_node: bool
) -> None:
    call = Channel.call

    async def old(self: Channel, method: str, request: dict[str, Any]) -> Any:
        if method == "Search/Analyze" and not has_new_node:
            raise vicinal.Unimplemented("")
        if "spec" in request:
            request = request | {"spec": request["spec"] | {"texts": None, "sparse": None}}
        return await call(self, method, request)

    monkeypatch.setattr(Channel, "call", old)
    with pytest.raises(vicinal.Unimplemented, match="too old"):
        db.create("a", ROWS, texts="body")
    with pytest.raises(vicinal.Unimplemented, match="too old"):
        db.apply("b", vector=Vector(2, "l2"), columns={"terms": vicinal.SparseVector()})
    assert has_new_node or db.list() == []
    assert len(db.create("c", ROWS)) == 5


def test_highlights_slice_strings(docs: Collection) -> None:
    hits = docs.search(text="dog play 向量", highlight=True, columns=["kind", "body"])
    found = {
        row: {(it.column, it.item): it.words for it in highlights}
        for row, highlights in zip(hits.ids, hits.highlights, strict=True)
    }
    assert found[1] == {("body", 0): ["dogs"], ("tags", 1): ["dog"]}
    assert found[2] == {("body", 0): ["dog", "playing"]}
    assert "".join(found[3]["body", 0]) == "向量"
    assert pickle.loads(pickle.dumps(hits)).highlights == hits.highlights
    assert "a **dog** is **playing**" in repr(hits)
    assert "&lt;/b&gt;: a <mark>dog</mark>" in hits._repr_html_()


def test_an_excerpt_has_the_most_different_matches() -> None:
    found = Highlight("body", 0, "a a ........ a<b ........", [(0, 1), (2, 3), (13, 14), (15, 16)])
    assert found.excerpt(5).marked("[", "]", escape=html.escape) == "… [a]&lt;[b] …"
    assert found.excerpt() == found


def test_analyze_counts_characters(docs: Collection) -> None:
    text = "🐕 Cafés \ud800 Running"
    words = [(it.word, it.position, text[it.start : it.end]) for it in docs.analyze(text)]
    assert words == [("🐕", 0, "🐕"), ("cafe", 1, "Cafés"), ("run", 2, "Running")]


@pytest.mark.parametrize("text", ["", " ", '"', "-+*(", "\0", "\ud800", "{x}"])
def test_no_text_is_an_error(docs: Collection, text: str) -> None:
    assert docs.search(text=text, highlight=True).to_pandas().empty
    assert list(docs.search([4, 0], 2, text=text).ids) == [4, 3]


def test_a_fusion_shows_its_stages(docs: Collection) -> None:
    hits = docs.search(Fuse(Text("cats", name="bm25"), Nearest([4, 0], weight=2), depth=2, rrf_k=0))
    assert list(hits.ids) == [4, 1, 3] and list(hits.scores) == [2, 1, 1]
    assert hits.stages["bm25"].tolist() == [None, docs.search(text="cats").scores[0], None]
    assert hits.ranks["vector"].tolist() == [1, None, 2]
    assert hits.to_pandas()["bm25_score"].isna().tolist() == [True, False, True]
    assert hits.to_polars()["vector_score"].to_list() == [0, None, 1]
    assert hits.to_arrow().to_pylist() == hits.to_list()
    plain = docs.search(Fuse(Nearest([4, 0]), Text("cats")))
    assert docs.search([4, 0], text="cats").to_list() == plain.to_list()
    assert "0 rows" in repr(docs.search([4, 0], text="cats", filter="false"))


def test_stages_take_their_options(docs: Collection) -> None:
    def found(stage: object) -> list[int]:
        return sorted(docs.search(stage).ids)

    assert found(Text("dog play", min_words="all")) == [0, 2]
    assert found(Text("dog play sleep", min_words=2)) == [0, 1, 2]
    assert found(Text('"new york"', syntax=True)) == [2]
    assert found(Text("dog", scope="kind = {k}", parameters={"k": "pet"})) == [0, 1]
    both = {"k": "pet", "n": 0}
    assert found(Text("dog", scope="kind = {k}", filter="id > {n}", parameters=both)) == [1]
    assert found(Nearest([4, 0], exact=True, radius=2)) == [3, 4]
    assert list(docs.search(Nearest([4, 0], inputs=Text("dog"))).ids) == [2, 1, 0]
    assert docs.search(Fuse(Text("dog"), method="min_max")).scores[0] == 1
    assert docs.count("has_phrase(text, {words})", parameters={"words": "new york"}) == 1


def test_batches_pages_and_groups_agree_with_one_search(docs: Collection) -> None:
    for vector in (None, [4, 0]):
        whole = docs.search(vector, text="dog", highlight=True)
        vectors = None if vector is None else np.array([vector] * 700)
        batch = docs.search_batch(vectors, texts=pd.Series(["dog"] * 700), highlight=True)
        assert len(batch) == 700 and batch[-1].highlights == whole.highlights
        pages = docs.search_pages(vector, 2, text="dog", highlight=True)
        assert [row for page in pages for row in page] == whole.to_list()
        groups = docs.search(vector, text="dog", group_by="kind", group_size=2).groups
        assert {row["id"] for row in groups["pet"]} == {0, 1}
    deep = docs.search_batch([Fuse(Text("cats"), depth=16_384)] * 70)
    assert [list(hits.ids) for hits in deep] == [[1]] * 70
    assert docs.search_batch(texts=[]) == []


def test_explain_says_why(docs: Collection) -> None:
    plan = docs.explain([4, 0], text="dogs", why=4)
    nearest, text, fuse = json.loads(json.dumps(plan))["stages"]
    assert nearest["why"]["rank"] == 1 and text["why"]["reason"] and fuse["kind"] == "fuse"
    assert [(it["word"], it["rows"]) for it in text["words"]] == [("dog", 3)]
    assert docs.explain([4, 0], why=0)["stages"][0]["why"]["score"] == 16


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda docs: docs.search("dogs"), "`text=`"),
        (lambda docs: docs.search(), "`text=`"),
        (lambda docs: docs.search(text=["a"]), "one text"),
        (lambda docs: docs.search(text="a", text_index="txt"), "did you mean `text`"),
        (lambda docs: docs.search_batch(["a"]), "`texts=`"),
        (lambda docs: docs.search_batch(texts="a"), "for each row"),
        (lambda docs: docs.search_batch([[1, 0]], texts=["a", "b"]), "1 vectors for 2"),
        (lambda docs: docs.search(Fuse(docs)), "an input"),
        (lambda docs: docs.search(Text("a", depth=0)), "cannot be 0"),
        (lambda docs: docs.search(text="a " * 40_000), "text"),
        (lambda docs: docs.add_column("more", INDEX), "add_text_index"),
        (lambda docs: docs.add_text_index("more", {"body": 0}), "cannot be 0"),
        (lambda docs: docs.add_text_index("more", "bdy"), "bdy"),
    ],
)
def test_mistakes_are_explained(docs: Collection, call: Any, message: str) -> None:
    with pytest.raises(InvalidArgument, match=message):
        call(docs)


async def test_asyncio_has_all_of_it(db: Database) -> None:
    async with vicinal.connect_async(db.address) as connection:
        docs = await connection.create("docs", ROWS, texts="title")
        await docs.add_text_index("stems", INDEX)
        await docs.drop_text_index("text")
        await docs.add_column("terms", vicinal.SparseVector())
        await docs.update({"id": 3, "terms": {1: 2}})
        assert (await docs.analyze("cats"))[0].word == "cat"
        assert list((await docs.search({1: 1}, text="cat")).ids) == [1, 3]
        assert list((await docs.search_batch(texts=["cat"]))[0].ids) == [1]
        assert [len(page) async for page in docs.search_pages(text="dog", k=2)] == [2, 1]
        assert (await docs.explain(text="dog", analyze=True))["stages"][0]["found"] == 3
