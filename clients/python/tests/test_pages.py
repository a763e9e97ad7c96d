"""Pages of results: groups, ties, totals, facets, orders and reranking."""

from datetime import UTC, datetime

import pytest

import vicinal
from vicinal import Database, Facet, InvalidArgument, Ranges
from vicinal._data.languages import CODES, usual_stop_words
from vicinal.query import Formula, Nearest, Rerank, Text


def test_a_hybrid_search_finds_all_groups_and_says_when_its_depth_ends_it(db: Database) -> None:
    rows = [
        {
            "id": i,
            "doc": 0 if i < 300 else i // 10,
            "vector": [1, i / 1000],
            "body": "cat cat" if i < 300 else "cat and other words",
        }
        for i in range(1000)
    ]
    chunks = db.create("chunks", rows, metric="l2", texts="body", shards=3)
    assert len(chunks.search([1, 0], text="cat", group_by="doc").groups) == 10
    assert len(chunks.search(Formula("score", Text("cat")), group_by="doc").groups) == 10
    late = chunks.search([1, 0], text="cat", offset=100)
    assert (len(late), late.ended_by_depth) == (0, True)
    deep = chunks.search([1, 0], text="cat", offset=100, depth=200, text_weight=2, total=True)
    assert (len(deep), deep.ended_by_depth, deep.total) == (10, False, 1000)


@pytest.mark.parametrize("count", [60, 300])
def test_equal_words_leave_the_order_to_the_vector(db: Database, count: int) -> None:
    rows = [
        {"id": i, "body": "red shirt", "vector": [1, (count - i) / count]} for i in range(count)
    ]
    shirts = db.create("shirts", rows, metric="l2", texts="body")
    for fuse in ("rrf", "min_max", "dbsf"):
        hits = shirts.search([1, 0], text="red shirt", k=4, fuse=fuse)
        assert hits.ids.tolist() == [count - 1, count - 2, count - 3, count - 4]


def test_a_formula_has_nulls_last_and_64_bits(db: Database) -> None:
    rows = {
        "id": [1, 2, 3],
        "vector": [[1, 0]] * 3,
        "lat": [52.52, None, 48.1],
        "ts": [1767225600, 1767225630, 1767225660],
    }
    shops, near = db.create("shops", rows), Nearest([1, 0])
    assert shops.search(Formula("-geo_distance(lat, 13.4, 52.5, 13.4)", near)).ids.tolist() == [
        1,
        3,
        2,
    ]
    assert shops.search(Formula("ts * {x}", near), parameters={"x": 1}).ids.tolist() == [3, 2, 1]
    with pytest.raises(InvalidArgument, match="no filter"):
        shops.search(near, parameters={"x": 1})


@pytest.fixture
def shop(db: Database) -> vicinal.Collection:
    rows = [
        {
            "id": i,
            "vector": [i, 0],
            "body": "filler " * (i % 40) + ("other" if i % 2 else "thing"),
            "brand": "abc"[i % 3],
            "price": float(599 - i),
            "day": datetime(2026, 1 + i // 300, 1, tzinfo=UTC),
            "meta": {"color": "red" if i % 4 == 1 else "blue"},
        }
        for i in range(600)
    ]
    return db.create("shop", rows, texts="body", shards=3)


def test_a_page_counts_and_orders_all_matches(shop: vicinal.Collection) -> None:
    facets: list[str | Facet | Ranges] = [
        Facet("brand", filter="brand = {brand}"),
        "meta.color",
        Ranges("price", [10, 50.5]),
        "month(day)",
    ]
    page = shop.search(
        text="othar",
        typos=True,
        k=3,
        facets=facets,
        order_by="price",
        parameters={"brand": "c"},
        snippets=30,
    )
    assert (page.total, page.total_is_bounded, page.ids.tolist()) == (100, False, [599, 593, 587])
    assert page.facets == {
        "brand": {"a": 100, "b": 100, "c": 100},
        "meta.color": {"blue": 50, "red": 50},
        "price": {(None, 10): 2, (10, 50.5): 7, (50.5, None): 91},
        "day": {datetime(2026, month, 1, tzinfo=UTC): 50 for month in (1, 2)},
    }
    [snippet] = page.highlights[0]
    assert (
        snippet.marked().endswith("**other**") and snippet.text[0] == "…" and len(snippet.text) < 40
    )
    assert "599" in repr(page)
    pages = shop.search_pages(text="other", k=70, order_by=["-day", "price"])
    assert [id for page in pages for id in page.ids] == list(range(599, 0, -2))
    blank = shop.search(k=1, total=True, order_by="-price", filter="id > 0")
    assert (blank.total, blank.ids.tolist()) == (599, [1])
    near = shop.search([0, 0], total=True)
    assert (near.total, near.total_is_bounded) == (100, True)
    assert [it.total for it in shop.search_batch(texts=["other", "none"], total=True)] == [300, 0]


def test_groups_take_paths(shop: vicinal.Collection) -> None:
    assert list(shop.search([0, 0], group_by="meta.color").groups) == ["blue", "red"]
    for path in ("meta.color", "json_get(meta, '$.color')"):
        assert [
            (it[path], it["count(*)"]) for it in shop.aggregate(group_by=path, reversed=True)
        ] == [("red", 150), ("blue", 450)]


async def test_a_function_reranks(db: Database, shop: vicinal.Collection) -> None:
    def by_length(question: str, texts: list[str]) -> list[int]:
        assert (question, len(texts)) == ("thing", 20)
        return [len(text) for text in texts]

    hits = shop.search(text="thing", rerank=by_length, depth=20, k=2, highlight=True, total=True)
    assert (hits.ids.tolist(), hits.scores.tolist(), hits.total) == ([2, 42], [19, 19], 300)
    async with vicinal.connect_async(db.address) as other:
        stage = Rerank("thing", Nearest([0, 0]), model=by_length, columns="body", depth=20)
        assert (await other["shop"].search(stage, k=2)).ids.tolist() == [19, 18]
    with pytest.raises(InvalidArgument, match="a finite number for each"):
        shop.search(text="thing", rerank=lambda *_: [1])


def test_tenants_are_reranked_and_replaced_apart(db: Database) -> None:
    rows = {"id": [1, 1, 2], "owner": ["a", "b", "a"], "text": ["x", "x long", "x x"]}
    docs = db.create("docs", rows, shard_key="owner", texts="text")
    hits = docs.search(text="x", rerank=lambda _, texts: [len(it) for it in texts])
    assert [(it["owner"], it["id"]) for it in hits] == [("b", 1), ("a", 2), ("a", 1)]
    assert docs.replace("id > 0", {"id": [3], "text": ["y"]}, key="a") == (1, 0, 2)
    assert len(docs) == 2


def test_the_cheapest_chairs_are_chairs(db: Database) -> None:
    rows = {"id": [1, 2], "title": ["oak chair", "hair clip"], "price": [90, 1]}
    shop = db.create("shop", rows, texts="title")
    assert shop.search(text="chair", typos=True).ids.tolist() == [1, 2]
    assert shop.search(text="chair", typos=True, order_by="price").ids.tolist() == [1]
    assert shop.search(text="chaiir", typos=True, order_by="price").ids.tolist() == [1]


def test_an_untouched_page_asks_no_model(shop: vicinal.Collection) -> None:
    def fail(*_: object) -> list[int]:
        raise AssertionError

    facets = [Facet("brand", filter=""), Facet("min_max(price)"), Facet("min_max(day)")]
    page = shop.search(
        " ", text="", k=0, rerank=fail, radius=0.5, facets=facets, filter="", parameters={"x": 1}
    )
    assert (page.total, len(page), page.facets["price"]) == (600, 0, {"min": 0, "max": 599})
    assert page.facets["day"]["max"] == datetime(2026, 2, 1, tzinfo=UTC)
    assert shop.search(total=True, filter="id < {n}", parameters={"n": 3, "x": 1}).total == 3
    assert shop.search("", text="thing", total=True, text_weight=2).total == 300
    assert shop.search(text="none", facets=["min_max(price)"]).facets == {"price": {}}


def test_a_tick_brings_what_its_count_says(shop: vicinal.Collection) -> None:
    counts = shop.search([0, 0], facets=[Facet("price", limit=2), "brand"]).facets
    ticks = [Facet("brand", limit=1, filter="brand in {brands}")]
    page = shop.search([0, 0], facets=ticks, parameters={"brands": ["c", "z"]})
    assert (counts["price"], page.total) == ({500: 1, 501: 1}, counts["brand"]["c"])
    assert page.facets == {"brand": {"a": 34, "c": 33, "z": 0}}


def test_no_page_counts_ticked_matches_that_it_cannot_reach(shop: vicinal.Collection) -> None:
    ticks = [Facet("brand", filter="brand = 'c'")]
    pages = [shop.search([0, 0], facets=ticks, offset=offset) for offset in range(0, 200, 10)]
    assert {page.total for page in pages} == {len({id for page in pages for id in page.ids})}


def test_reranked_pages_go_on_to_the_total(shop: vicinal.Collection) -> None:
    def by_length(_: str, texts: list[str]) -> list[int]:
        return [len(text) for text in texts]

    pages = [
        shop.search(text="thing", rerank=by_length, k=40, offset=offset, total=True)
        for offset in range(0, 300, 40)
    ]
    assert sorted(id for page in pages for id in page.ids) == list(range(0, 600, 2))
    assert not any(page.ended_by_depth for page in pages)
    groups = shop.search(text="thing", group_by="brand", count_groups=True, facets=["meta.color"])
    assert (groups.total, groups.facets) == (3, {"meta.color": {"blue": 3}})


def test_a_reranker_gets_rows_of_enough_groups(db: Database) -> None:
    rows = [
        {"id": i, "doc": max(i - 59, 0), "body": "cat" + " and more" * (i >= 60)} for i in range(69)
    ]
    docs = db.create("docs", rows, texts="body")
    hits = docs.search(text="cat", k=5, group_by="doc", rerank=lambda _, texts: [1] * len(texts))
    assert list(hits.groups) == [0, 1, 2, 3, 4]


def test_a_folder_has_stop_words_in_every_language_that_has_any(db: Database) -> None:
    for language in CODES:
        index = vicinal.TextIndex("body", language=language, stop_words=language)
        try:
            db.create(language, columns={"body": str}, texts=index)
        except InvalidArgument:
            assert usual_stop_words(language) is None
        else:
            assert usual_stop_words(language) == language
